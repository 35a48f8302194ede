// Closes its locker after its connections to the backend have stopped responding. Started by sql-frozen.spec.ts.
import { createServer, connect } from 'node:net';
import { Locker } from 'nestjs-locked/core';
import { typeorm } from 'nestjs-locked/typeorm';
import { DataSource } from 'typeorm';

const target = new URL(process.argv[2]);
let isFrozen = false;
const proxy = createServer((client) => {
  const server = connect(Number(target.port), target.hostname);
  for (const socket of [client, server]) socket.on('error', () => undefined).unref();
  client.on('data', (chunk) => isFrozen || server.write(chunk));
  server.on('data', (chunk) => isFrozen || client.write(chunk));
});
await new Promise((resolve) => proxy.listen(0, '127.0.0.1', resolve));
proxy.unref();
const url = new URL(target);
url.port = String(proxy.address().port);

const dataSource = new DataSource({ type: url.protocol === 'postgres:' ? 'postgres' : 'mariadb', url: url.href });
const locks = new Locker(typeorm({ dataSource }));
await Promise.all([1, 2, 3, 4, 5].map((n) => locks.using(`warm ${n}`, () => undefined)));
isFrozen = true;
locks.tryAcquire('frozen').catch(() => undefined);
// The proxy's sockets are unreferenced, so this timer keeps the process alive until the locker has closed.
const keepAlive = setInterval(() => undefined, 1_000);
await locks.close({ drain: 0 });
clearInterval(keepAlive);
process.stdout.write('closed');
// The spec waits for this process to exit, which any leaked handle would prevent.
