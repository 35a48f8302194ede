import { assertKnownOptions } from '../../contract/known-options.js';
import { type Duration, parseDuration } from '../../contract/duration.js';
import { LockOptionsError, LockUsageError } from '../../contract/errors.js';
import type { CallOptions, Settings } from '../../contract/options.js';
import { prepare } from '../../contract/prepare.js';
import { NO_HOLD_LIMITS } from '../recipe-options.js';
import type { RefreshCache } from './refresh.cache.js';

/** Options of `refresh()`. */
export interface RefreshOptions extends Pick<CallOptions, 'lease' | 'namespace' | 'label' | 'signal'> {
  /** So long after it was loaded, a value is returned as it is. */
  readonly fresh: Duration;
  /** So long after that it is still returned, while a newer one is being loaded. Default: 0, callers wait for the newer one. */
  readonly stale?: Duration | undefined;
  /** How long to wait for another process that loads the value, before this process loads it, too. Default: that of all locks, 15 s. */
  readonly wait?: Duration | undefined;
}

/** Options as `refresh()` works with them: checked, in ms. */
export interface RefreshRequest {
  readonly freshMs: number;
  /** For how long a value is of use: fresh, and then stale. */
  readonly ttlMs: number;
  /** Of the caller alone: others wait for the same load. */
  readonly signal: AbortSignal | undefined;
  /** Of the lock. */
  readonly settings: Settings;
}

/** @throws LockOptionsError naming the option that is missing, unknown or out of bounds */
export function prepareRefresh(options: RefreshOptions, defaults: Settings): RefreshRequest {
  assertKnownOptions(options, ['fresh', 'stale', 'wait', 'lease', 'namespace', 'label', 'signal']);
  const { fresh, stale = 0, ...ofLock } = options;
  const freshMs = parseDuration('fresh', fresh, { min: 1 });
  const { signal, ...settings } = prepare(ofLock, defaults);
  return {
    freshMs,
    ttlMs: Math.ceil(freshMs + parseDuration('stale', stale)),
    signal,
    // Whoever waits for the value is to have it as soon as it is there.
    settings: { ...settings, ...NO_HOLD_LIMITS, signal: undefined },
  };
}

/** Given without types too. */
export function assertRefreshArguments(cache: unknown, load: unknown): void {
  const given = Object(cache) as Partial<RefreshCache>;
  if (typeof given.get !== 'function' || typeof given.set !== 'function')
    throw new LockOptionsError('cache', 'must have the methods get(key) and set(key, value, ttlMs).');
  if (typeof load !== 'function')
    throw new LockUsageError('refresh() takes a cache, a key, options, and last a function that loads the value.');
}
