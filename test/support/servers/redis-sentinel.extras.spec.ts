import { setTimeout as pause } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { LOCKER, type RedisServer } from './redis-server.js';
import { RedisSentinel } from './redis-sentinel.js';
import { withRedis } from '../clients/with-redis.js';

describe('RedisSentinel', () => {
  let sentinel: RedisSentinel;

  beforeAll(async () => {
    sentinel = await RedisSentinel.start();
  }, 300_000);

  afterAll(() => sentinel.stop());

  /** Runs the callback as the locker user, on the master that the Sentinels report. */
  async function asLocker<T>(work: (redis: Redis) => Promise<T>): Promise<T> {
    const sentinels = sentinel.sentinels.map(({ host, port }) => ({ host, port }));
    const redis = new Redis({ sentinels, name: sentinel.masterName, ...LOCKER });
    try {
      return await work(redis);
    } finally {
      redis.disconnect();
    }
  }

  it('includes the Sentinels, the master name and the locker user in its URL', () => {
    const hosts = sentinel.sentinels.map(({ port }) => `127.0.0.1:${port}`).join(',');
    expect(sentinel.sentinels).toHaveLength(3);
    expect(sentinel.url).toBe(`redis+sentinel://${LOCKER.username}:${LOCKER.password}@${hosts}/locks/0`);
  });

  it('directs the least-privileged user to a master whose writes reach the replica', async () => {
    const confirmed = await asLocker(async (redis) => {
      await redis.set('lock:replicated', 'owner');
      return redis.wait(1, 5_000);
    });
    expect(confirmed).toBe(1);
    for (const server of sentinel.servers) {
      expect(await withRedis(server.url, (redis) => redis.get('lock:replicated'))).toBe('owner');
      await expect(withRedis(server.url, (redis) => redis.get('order:1'))).rejects.toThrow('NOPERM');
    }
  });

  it('keeps a master that stalls, as on a busy machine', async () => {
    const master = await sentinel.master();
    master.signal('SIGSTOP');
    await pause(2_500);
    master.signal('SIGCONT');
    await sentinel.untilReady();
    expect((await sentinel.master()).port).toBe(master.port);
  });

  it('fails over to the replica, and back after the killed master has rejoined as a replica', async () => {
    const [first, second] = sentinel.servers as [RedisServer, RedisServer];
    expect(await sentinel.master()).toBe(first);
    await asLocker((redis) => redis.set('lock:kept', 'owner').then(() => redis.wait(1, 5_000)));

    expect(await sentinel.failOver()).toEqual({ killed: first, master: second });
    await expect(first.administer((redis) => redis.ping())).rejects.toThrow('Connection is closed');
    expect(await asLocker((redis) => redis.get('lock:kept'))).toBe('owner');
    await asLocker((redis) => redis.set('lock:written', 'after'));

    await first.restart('lost');
    await sentinel.untilReady();
    expect(await sentinel.master()).toBe(second);
    await expect(withRedis(first.url, (redis) => redis.set('lock:written', 'rejected'))).rejects.toThrow('READONLY');

    expect(await sentinel.failOver()).toEqual({ killed: second, master: first });
    expect(await asLocker((redis) => redis.get('lock:written'))).toBe('after');
  });
});
