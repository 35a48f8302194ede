import * as ioredis from 'ioredis';
import * as ioredis5 from 'ioredis-5';
import type { Ioredis } from '../../../lib/backends/redis/client/client.source.js';
import type { RedisTarget } from '../../../lib/backends/redis/index.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { Locker } from '../../../lib/core/index.js';
import { LOCKER, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';

describe('redis: the first Sentinel accepts connections but never answers', () => {
  let server: RedisServer;
  let hung: SentinelServer;
  let healthy: SentinelServer;

  beforeAll(async () => {
    [server, hung, healthy] = await Promise.all([startRedis(), SentinelServer.start(), SentinelServer.start()]);
    await healthy.watch('locks', server, 60_000);
    hung.signal('SIGSTOP');
  }, 300_000);

  afterAll(async () => {
    hung.signal('SIGCONT');
    await Promise.all([hung.stop(), healthy.stop(), server.stop()]);
  });

  function getTarget(option: string): RedisTarget {
    const sentinels = [hung, healthy].map(({ host, port }) => ({ host, port }));
    if (option === 'connection') return { connection: { ...LOCKER, sentinels, name: 'locks', failoverDetector: true } };
    const hosts = sentinels.map(({ host, port }) => `${host}:${port}`).join(',');
    return { url: `redis+sentinel://${LOCKER.username}:${LOCKER.password}@${hosts}/locks` };
  }

  describe.each([
    ['ioredis 5', ioredis5 as unknown as Ioredis],
    ['ioredis 6', ioredis],
  ])('%s', (_name, driver) => {
    it.each(['url', 'connection'])('asks the next Sentinel, with `%s`', async (option) => {
      const locks = new Locker(openRedis(getTarget(option), driver));
      try {
        await pollUntil('a lock is granted', () => locks.using('order', () => true));
        const lease = await locks.acquire('order');
        expect(await lease.release()).toEqual({ released: true });
      } finally {
        await locks.close();
      }
    });
  });
});
