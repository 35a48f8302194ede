// TLS and rotating credentials, observed in the first request to an imitation of a server.
import { equal, match, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type LockBackend, LockBackendError, Locker } from 'nestjs-locked/core';
import { mysql } from 'nestjs-locked/mysql';
import { redis } from 'nestjs-locked/redis';
import { typeorm } from 'nestjs-locked/typeorm';
import { zookeeper } from 'nestjs-locked/zookeeper';
import { DataSource } from 'typeorm';

const TLS_HANDSHAKE = 0x16;
const LOGIN = { username: 'shop', password: 'rotated' };

export async function useConnections(): Promise<void> {
  await Promise.all([
    expectTls((address) => redis({ url: `redis://${address}`, connection: { tls: {} } })),
    expectTls((address) => redis({ url: `valkeys://${address}` })),
    expectTls((address) => zookeeper({ url: `zookeeper://${address}?tls=true` })),
    useRedisCredentials(),
    useMysqlCredentials((url, credentials) => mysql({ url, credentials })),
    useMysqlCredentials((url, credentials) =>
      typeorm({ dataSource: new DataSource({ type: 'mysql', url }), credentials }),
    ),
  ]);
}

async function expectTls(createBackend: (address: string) => LockBackend): Promise<void> {
  const { address, request } = await startServer();
  await connect(createBackend(address));
  equal((await request)[0], TLS_HANDSHAKE);
}

async function useRedisCredentials(): Promise<void> {
  const { address, request } = await startServer();
  await connect(redis({ url: `redis://${address}`, credentials: async () => LOGIN }));
  match(String(await request), /auth.*shop.*rotated/is);
}

async function useMysqlCredentials(
  createBackend: (url: string, credentials: () => Promise<typeof LOGIN>) => LockBackend,
): Promise<void> {
  const { address } = await startServer();
  let isCalled = false;
  const credentials = async () => {
    isCalled = true;
    return LOGIN;
  };
  await connect(createBackend(`mysql://${address}/shop`, credentials));
  ok(isCalled);
}

/** Starts an imitation of a server, which records the first request, and hangs up without a reply. */
async function startServer(): Promise<{ address: string; request: Promise<Buffer> }> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (data) => {
      server.emit('request', data);
      socket.destroy();
    });
  });
  const request = once(server, 'request').then(([data]) => data as Buffer);
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, request };
}

/** Makes a backend connect to such a server. */
async function connect(backend: LockBackend): Promise<void> {
  const locks = new Locker(backend);
  await rejects(locks.ping(), LockBackendError);
  await locks.close();
}
