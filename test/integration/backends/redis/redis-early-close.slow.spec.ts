// On a distant server, the startup checks outlast their timeout, so an application can close while they still run.
import { redis, type RedisLockOptions } from '../../../../lib/backends/redis/index.js';
import { latency } from '../../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';

let server: RedisServer;

beforeAll(async () => {
  server = await startRedis();
}, 120_000);
afterAll(() => server.stop());

/** Closes the backend while a request of `ping()` is in flight. Returns `undefined` if there are fewer requests. */
async function countConnections(options: Partial<RedisLockOptions>, request: number): Promise<number | undefined> {
  await server.administer((admin) => admin.script('FLUSH'));
  const proxy = await TcpProxy.start(server.url);
  const backend = redis({ url: proxy.url, ...options });
  let requestCount = 0;
  let closing: Promise<void> | undefined;
  proxy.add(latency({ latencyMs: 20 }), 'toClient');
  proxy.filter((direction, chunk) => {
    if (direction === 'toServer' && ++requestCount === request) closing = backend.close?.();
    return chunk;
  });
  await Promise.allSettled([backend.ping()]);
  const count = await closing?.then(() => proxy.acceptedCount);
  await backend.close?.();
  await proxy.close();
  return count;
}

it.each([true, false])(
  'the startup checks open no connection after close(), with enableReadyCheck %s',
  async (enableReadyCheck) => {
    const counts: number[] = [];
    for (let request = 1; request <= 20; request++) {
      const count = await countConnections({ connection: { enableReadyCheck } }, request);
      if (count === undefined) break;
      counts.push(count);
    }
    expect(counts.length).toBeGreaterThan(5);
    expect(counts).toEqual(counts.map(() => 1));
  },
);

// After a reconnect, the backend submits such operations itself. A new connection would keep the process alive for ever.
it('an operation that is submitted while close() runs opens no connection', async () => {
  const proxy = await TcpProxy.start(server.url);
  const backend = redis({ url: proxy.url });

  try {
    await backend.ping();
    const inFlight = backend.inspect?.('first');
    await new Promise((resolve) => process.nextTick(resolve));

    const closing = backend.close?.();
    expect(await Promise.all([inFlight, backend.inspect?.('second')])).toEqual([[], []]);
    await closing;
    expect(proxy.acceptedCount).toBe(1);
  } finally {
    await backend.close?.();
    await proxy.close();
  }
});
