import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import type { LockAdapter, AdapterSettings } from '../support/adapter.js';

const ACQUIRE = `local time = redis.call('TIME')
local token = string.format('%.0f', math.max(time[1] * 1000000 + time[2], (redis.call('GET', KEYS[2]) or 0) + 1))
local value = token .. '.1.' .. ARGV[1]
if not redis.call('SET', KEYS[1], value, 'PX', ARGV[2], 'NX') then return false end
redis.call('SET', KEYS[2], token, 'PX', '86400000')
return value`;

const RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";

/**
 * Baseline for a lock with a fencing token: two scripts that write the same keys as nestjs-locked. It has no waiting,
 * renewal or timeouts.
 */
export async function open({ url, leaseMs }: AdapterSettings): Promise<LockAdapter> {
  const client = new Redis(url);
  const acquireSha = String(await client.script('LOAD', ACQUIRE));
  const releaseSha = String(await client.script('LOAD', RELEASE));
  return {
    acquire: async (key) => {
      const lock = `lock:${key}`;
      const value = await client.evalsha(acquireSha, 2, lock, `nestjs-locked:floor{${lock}}`, randomUUID(), leaseMs);
      if (typeof value !== 'string') return undefined;
      return async () => (await client.evalsha(releaseSha, 1, lock, value)) === 1;
    },
    close: async () => {
      await client.quit();
    },
  };
}
