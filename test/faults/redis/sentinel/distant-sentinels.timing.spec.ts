import type { RedisOptions } from 'ioredis';
import { openRedis } from '../../../../lib/backends/redis/redis.options.js';
import { Locker } from '../../../../lib/core/index.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { latency } from '../../../support/proxy/toxics.js';
import { oneInQuickRun } from '../../../support/rounds.js';
import { LOCKER, type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { SentinelServer } from '../../../support/servers/sentinel-server.js';
import { DRIVERS } from './sentinel.fixture.js';

/** Two of these exceed the default timeout of 750 ms. A real network adds a third, for the TCP handshake. */
const ROUND_TRIP_MS = 400;

let server: RedisServer;
let sentinel: SentinelServer;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  [server, sentinel] = await Promise.all([startRedis(), SentinelServer.start()]);
  await sentinel.watch('locks', server, 60_000);
}, 120_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

afterAll(() => Promise.all([sentinel.stop(), server.stop()]));

async function createDistantAddress(): Promise<{ host: string; port: number }> {
  const proxy = await TcpProxy.start(`redis://${sentinel.host}:${sentinel.port}`);
  cleanups.push(() => proxy.close());
  proxy.add(latency({ latencyMs: ROUND_TRIP_MS / 2 }));
  return { host: '127.0.0.1', port: Number(new URL(proxy.url).port) };
}

describe.each(oneInQuickRun(1, DRIVERS))('redis: distant Sentinels, with %s', (_name, driver) => {
  async function createLocker(count: number, options: RedisOptions, operationTimeout?: number): Promise<Locker> {
    const sentinels = await Promise.all(Array.from({ length: count }, createDistantAddress));
    const connection = { ...LOCKER, name: 'locks', sentinels, ...options };
    const locker = new Locker(openRedis({ connection }, driver), { operationTimeout });
    cleanups.push(() => locker.close());
    return locker;
  }

  // With three, the call ends before the driver has asked them all.
  it.each(oneInQuickRun(1, [1, 3]))(
    'names `sentinelCommandTimeout` if %i of them are too slow for it',
    async (count) => {
      const locker = await createLocker(count, {});
      const error = { transient: true, message: expect.stringContaining('`connection.sentinelCommandTimeout`') };
      await expect(locker.ping()).rejects.toMatchObject(error);
      await expect(locker.tryAcquire('order')).rejects.toMatchObject(error);
    },
  );

  it.each<[string, RedisOptions, number]>([
    ['sentinelCommandTimeout', { sentinelCommandTimeout: 1_400 }, 2_000],
    ['operationTimeout', {}, 5_000],
  ])('reaches them with a longer `%s`', async (_option, options, operationTimeout) => {
    const locker = await createLocker(3, options, operationTimeout);
    expect(await locker.using('order', { wait: '10s' }, () => 'done')).toBe('done');
  });
});
