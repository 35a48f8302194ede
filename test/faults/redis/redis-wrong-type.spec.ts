import { jest } from '@jest/globals';
import { Redis } from 'ioredis';
import { redis, type RedisLockOptions } from '../../../lib/backends/redis/index.js';
import { LockBackendError, Locker } from '../../../lib/core/index.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';

/**
 * Each function stores a non-string value in the key. A Redisson lock is a hash from client and thread ID to hold
 * count.
 */
const WRITERS_BY_TYPE: Readonly<Record<string, (admin: Redis, name: string) => Promise<unknown>>> = {
  hash: (admin, name) => admin.hset(name, '5e2a4f0c-0f3e-4f43-9f4c-7d4c2c8f0a11:1', 1),
  list: (admin, name) => admin.rpush(name, 'first', 'second'),
  set: (admin, name) => admin.sadd(name, 'member'),
  zset: (admin, name) => admin.zadd(name, 1, 'member'),
  stream: (admin, name) => admin.xadd(name, '1-1', 'field', 'value'),
};

const MODES: readonly Partial<RedisLockOptions>[] = [{}, { foreignRetry: '100ms' }, { compat: 'redlock' }];

describe.each(MODES)('a value of another type in the Redis key of a lock, %j', (mode) => {
  let server: RedisServer;
  let admin: Redis;
  let locks: Locker;

  beforeAll(async () => {
    server = await startRedis();
    admin = new Redis(server.adminUrl);
    locks = new Locker(redis({ ...mode, url: server.url, keyOf: (key) => `lock:${key}` }));
  }, 120_000);
  afterEach(() => void jest.restoreAllMocks());
  afterAll(async () => {
    await locks.close();
    admin.disconnect();
    await server.stop();
  });

  describe.each(Object.keys(WRITERS_BY_TYPE))('a %s', (type) => {
    beforeEach(async () => {
      await admin.del('lock:k');
      await WRITERS_BY_TYPE[type]!(admin, 'lock:k');
      await admin.pexpire('lock:k', 60_000);
    });

    it.each([0, 10_000])('fails the acquisition without a retry, with a wait of %d ms', async (wait) => {
      const acquire = jest.spyOn(locks.backend, 'acquire');
      const error: unknown = await locks.acquire('k', { wait }).catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(LockBackendError);
      expect(error).toMatchObject({ key: 'k', backend: 'redis', outcome: 'not-applied', transient: false });
      const { message } = error as LockBackendError;
      expect(message).toContain(`key of this lock holds a ${type},`);
      expect(message).toMatch(/`prefix` or `keyOf`/);
      expect(message).toContain('stop the old processes first');
      expect(acquire).toHaveBeenCalledTimes(1);
    });

    it('is not mistaken for a held lock', async () => {
      await expect(locks.tryAcquire('k')).rejects.toThrow(LockBackendError);
    });

    it('is left unchanged', async () => {
      const before = await admin.dumpBuffer('lock:k');
      await Promise.allSettled([locks.acquire('k', { wait: 1_000 }), locks.tryAcquire('k')]);
      expect(await admin.dumpBuffer('lock:k')).toEqual(before);
      expect(await admin.pttl('lock:k')).toBeGreaterThan(0);
    });

    it('does not affect other locks in the same batch', async () => {
      const calls = ['a', 'k', 'b'].map((key) => locks.using(key, () => Promise.resolve(key)));
      const [a, k, b] = await Promise.allSettled(calls);
      expect([a, b]).toMatchObject([{ value: 'a' }, { value: 'b' }]);
      expect(k).toMatchObject({ status: 'rejected' });
    });
  });
});
