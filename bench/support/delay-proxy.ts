/*
 * Imitates a network with a short round trip. The proxy of the tests uses timers, which turn a delay of 1 ms into 1 to
 * 2 ms, depending on when a request arrives. This one sleeps in short steps, and reads its sockets between them.
 */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';

const STEP_MS = 0.1;
/** Nothing notifies this cell, so a wait on it is a sleep. */
const CELL = new Int32Array(new SharedArrayBuffer(4));

export interface DelayProxy {
  readonly url: string;
  /** The delay of each request. Replies pass at once. */
  delayMs: number;
}

/** Runs `work` with a proxy for the server. It closes once its clients have disconnected. */
export async function withDelayProxy<T>(url: string, work: (proxy: DelayProxy) => Promise<T>): Promise<T> {
  const { hostname, port } = new URL(url);
  const listener = createServer({ noDelay: true }).listen(0, '127.0.0.1');
  await once(listener, 'listening');

  const ownUrl = new URL(url);
  ownUrl.host = `127.0.0.1:${String((listener.address() as AddressInfo).port)}`;
  const proxy: DelayProxy = { url: ownUrl.href, delayMs: 0 };
  listener.on('connection', (client) =>
    forward(client, connect({ host: hostname, port: Number(port), noDelay: true }), proxy),
  );

  try {
    return await work(proxy);
  } finally {
    await listener[Symbol.asyncDispose]();
  }
}

function forward(client: Socket, server: Socket, proxy: DelayProxy): void {
  let forwarded = Promise.resolve();
  client.on('data', (chunk) => {
    const dueAt = performance.now() + proxy.delayMs;
    forwarded = forwarded.then(async () => {
      await sleepUntil(dueAt);
      server.write(chunk);
    });
  });
  server.pipe(client);

  // The client reports a broken connection.
  server.on('error', () => client.destroy());
  client.on('error', () => server.destroy()).on('close', () => server.destroy());
}

async function sleepUntil(time: number): Promise<void> {
  while (performance.now() < time) {
    await setImmediate();
    Atomics.wait(CELL, 0, 0, Math.min(STEP_MS, time - performance.now()));
  }
}
