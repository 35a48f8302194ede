// src/redis.adapter.ts
import type { Redis } from 'ioredis';
import type { CompareAndSwapAdapter } from 'nestjs-locked/compare-and-swap';

const NOW = `
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)`;

const READ = `${NOW}
  local fields = redis.call('HMGET', KEYS[1], 'version', 'text', 'writtenAt')
  return { now, unpack(fields) }`;

const SWAP = `${NOW}
  local expectedVersion, version, text, ttlMs = unpack(ARGV)
  local storedVersion = redis.call('HGET', KEYS[1], 'version') or ''
  if storedVersion ~= expectedVersion then return false end
  redis.call('HSET', KEYS[1], 'version', version, 'text', text, 'writtenAt', now)
  if ttlMs == '' then redis.call('PERSIST', KEYS[1])
  else redis.call('PEXPIRE', KEYS[1], ttlMs) end
  return now`;

type ReadReply = [
  now: number,
  version: string | null,
  text: string,
  writtenAt: string,
];

export function redisAdapter(
  client: Redis,
  prefix = 'locks:',
): CompareAndSwapAdapter {
  return {
    name: 'my-redis',

    async read(id) {
      const [now, version, text, writtenAt] = (await client.eval(
        READ,
        1,
        prefix + id,
      )) as ReadReply;
      return {
        now,
        record:
          version === null
            ? undefined
            : { version, text, writtenAt: Number(writtenAt) },
      };
    },

    async swap({ id, expectedVersion, version, text, ttlMs }) {
      const reply = await client.eval(
        SWAP,
        1,
        prefix + id,
        expectedVersion ?? '',
        version,
        text,
        ttlMs ?? '',
      );
      return reply === null
        ? { outcome: 'conflict' }
        : { outcome: 'applied', writtenAt: Number(reply) };
    },
  };
}
