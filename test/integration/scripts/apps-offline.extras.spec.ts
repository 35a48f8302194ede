// 127.0.0.2 stands for an outside host. It is a loopback address, but not one that the guard allows.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { withOfflineTerminal } from '../../../scripts/apps/offline.ts';
import type { Terminal } from '../../../scripts/apps/terminal.ts';

const IGNORE = '() => {}';
/** Programs that connect to `host` and `port`, and swallow the error. */
const CLIENTS = {
  fetch: `fetch("http://" + host + ":" + port).catch(${IGNORE})`,
  'node:http': `try { require("node:http").get({ host, port, agent: false }, (r) => r.resume()) } catch {}`,
  'node:tls': `try { require("node:tls").connect(port, host).on("error", ${IGNORE}) } catch {}`,
  'a socket': `try { new (require("node:net").Socket)().connect(port, host).end().resume() } catch {}`,
};

let server: Server;
let connections: number;

afterEach(() => void server.close());

/** Runs a client in a worker thread, as @nestjs/observe does. */
async function connectTo(host: string, client: string): Promise<void> {
  connections = 0;
  server = createServer((_, response) => response.end()).on('connection', () => connections++);
  await once(server.listen(0, host), 'listening');

  const code = `const host = "${host}", port = ${(server.address() as AddressInfo).port}; ${client}`;
  const command = `node -e 'new worker_threads.Worker(process.argv[1], { eval: true })' '${code}'`;
  await withOfflineTerminal('.', (terminal: Terminal) => terminal.run(command));
}

describe.each(Object.entries(CLIENTS))('an application of the quick start that uses %s', (_, client) => {
  it('reaches this machine', async () => {
    await connectTo('127.0.0.1', client);
    expect(connections).toBe(1);
  }, 60_000);

  it('reaches no other host, and fails the check', async () => {
    await expect(connectTo('127.0.0.2', client)).rejects.toThrow('Refused an outside connection to 127.0.0.2');
    expect(connections).toBe(0);
  }, 60_000);
});
