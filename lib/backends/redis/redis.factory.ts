// All of it: a named import of `Redis` fails where ioredis is too old, before anybody could say so.
import * as ioredis from 'ioredis';
import type { LockBackend } from '../../core/contract/backend.js';
import { openRedis, type RedisLockOptions } from './redis.options.js';

/**
 * Locks in Redis ≥ 6.2 or a compatible server, single, with Sentinel, or a cluster. Needs `ioredis`.
 *
 * @throws LockOptionsError naming the option that is missing, unknown or out of bounds
 * @throws LockBackendError when ioredis is too old
 */
export function redis(options: RedisLockOptions): LockBackend {
  return openRedis(options, ioredis);
}
