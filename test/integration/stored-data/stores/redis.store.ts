import type { Redis } from 'ioredis';
import { startRedis } from '../../../support/servers/redis-server.js';
import { splitFirstWord, type Store } from './store.js';

/** Each line of a dump is `<key> <expiry> <value>`. The expiry is in ms since the Unix epoch, or -1 for none. */
export async function startRedisStore(): Promise<Store> {
  const server = await startRedis();
  return {
    url: server.adminUrl,
    dump: () => server.administer(dump),
    restore: (lines) => server.administer((redis) => restore(redis, lines)),
    stop: () => server.stop(),
  };
}

/** Fails for a key that is not a string. Only waiters and shared holders have such keys. */
async function dump(redis: Redis): Promise<string[]> {
  const keys = (await redis.keys('*')).sort();
  return await Promise.all(keys.map(async (key) => `${key} ${await redis.pexpiretime(key)} ${await redis.get(key)}`));
}

async function restore(redis: Redis, lines: readonly string[]): Promise<void> {
  await redis.flushall();

  for (const line of lines) {
    const [key, rest] = splitFirstWord(line);
    const [expiry, value] = splitFirstWord(rest);
    await redis.set(key, value);
    if (expiry !== '-1') await redis.pexpireat(key, expiry);
  }
}
