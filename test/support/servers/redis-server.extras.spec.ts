import { Redis } from 'ioredis';
import { startRedis, type RedisServer } from './redis-server.js';
import { withRedis } from '../clients/with-redis.js';

describe('startRedis', () => {
  let server: RedisServer;

  beforeAll(async () => {
    server = await startRedis({ config: { maxmemory: '3mb' } });
  }, 300_000);

  afterAll(() => server.stop());

  /** Runs the callback as the least-privileged user. */
  function asLocker<T>(work: (redis: Redis) => Promise<T>): Promise<T> {
    return withRedis(server.url, work);
  }

  it('applies custom settings', async () => {
    expect(await server.administer((redis) => redis.config('GET', 'maxmemory'))).toEqual([
      'maxmemory',
      String(3 * 1024 * 1024),
    ]);
  });

  it('lets the locker user run scripts on lock keys and publish on lock channels', async () => {
    await asLocker(async (redis) => {
      const script = `redis.call('SET', KEYS[1], ARGV[1], 'PX', 60000) return redis.call('GET', KEYS[1])`;
      expect(await redis.eval(script, 1, 'lock:k', 'owner')).toBe('owner');
      expect(await redis.publish('nestjs-locked:wake:1', 'now')).toBe(0);
    });
  });

  it.each([
    ['unrelated keys', (redis: Redis) => redis.set('order:1', 'paid')],
    ['unrelated keys from a script', (redis: Redis) => redis.eval(`return redis.call('SET', 'order:1', 'paid')`, 0)],
    ['unrelated channels', (redis: Redis) => redis.publish('orders', 'paid')],
    ['admin commands', (redis: Redis) => redis.config('GET', 'maxmemory')],
    ['commands that scan all keys', (redis: Redis) => redis.keys('lock:*')],
  ])('denies the locker user access to %s', async (_what, attempt) => {
    await expect(asLocker(attempt)).rejects.toThrow(/NOPERM|No permissions|can't access/);
  });

  it('rejects clients without a password', async () => {
    const redis = new Redis(server.port, server.host, { enableReadyCheck: false });
    await expect(redis.ping()).rejects.toThrow('NOAUTH');
    redis.disconnect();
  });

  it.each([
    ['kept', 'owner'],
    ['lost', null],
  ] as const)('restarts on the same port after a kill, with the locker user and its data %s', async (data, value) => {
    const { url } = server;
    await asLocker((redis) => redis.set('lock:survivor', 'owner'));
    await server.kill();
    await expect(server.administer((redis) => redis.ping())).rejects.toThrow('Connection is closed');
    await server.restart(data);
    expect(server.url).toBe(url);
    expect(await asLocker((redis) => redis.get('lock:survivor'))).toBe(value);
  });
});
