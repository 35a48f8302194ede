import { LockKeyError } from '../../../core/contract/errors.js';

/** The Redis keys that belong to one lock. */
export interface KeyNames {
  readonly key: string;
  readonly lock: string;
  /** The lock, floor, queue and waiters keys, in the order that `lua/lock.script.ts` describes and expects. */
  readonly all: readonly [string, string, string, string];
  /** The text that determines the cluster slot. Operations with the same tag can be sent in one batch. */
  readonly tag: string;
  /** Returns the name of another Redis key of this lock, in the same slot. */
  readonly companionKey: (part: string) => string;
}

/**
 * Derives the companion keys of a lock. They are unique to the lock and hash to its cluster slot: if the lock's name
 * has a hash tag, they keep that tag; otherwise they use the whole name as their tag. For example, the queue of
 * `lock:a` is `nestjs-locked:queue{lock:a}`.
 */
export function createKeyNames(key: string, lock: string, { keyPrefix = '', isCluster = false } = {}): KeyNames {
  const fullName = keyPrefix + lock;
  const tag = fullName.includes('{') ? /^[^{]*\{([^}]+)\}/.exec(fullName)?.[1] : undefined;

  if (isCluster && tag === undefined && fullName.includes('}')) {
    const message =
      'On Redis Cluster, a lock key that contains } must have a hash tag. Use another key, or add a {tag}.';
    throw new LockKeyError(message, { key, backend: 'redis' });
  }

  const suffix = tag === undefined ? `{${fullName}}` : `:${fullName}`;
  const companionKey = (part: string): string => `nestjs-locked:${part}${suffix}`;
  return {
    key,
    lock,
    all: [lock, companionKey('floor'), companionKey('queue'), companionKey('waiters')],
    tag: tag ?? fullName,
    companionKey,
  };
}
