import { assertKnownOptions } from '../../contract/option-checks.js';
import { type Duration, parseDuration } from '../../contract/duration.js';
import { LockOptionsError, LockUsageError } from '../../contract/errors.js';
import type { CallOptions, Settings } from '../../contract/options.js';
import { prepare } from '../../contract/prepare.js';
import { NO_HOLD_LIMITS } from '../recipe-options.js';

/** Options of `refresh()`. */
export interface RefreshOptions extends Pick<CallOptions, 'lease' | 'namespace' | 'label' | 'signal'> {
  /** How long after loading a value is returned without reloading it. */
  readonly fresh: Duration;
  /**
   * How long after `fresh` ends the old value is still returned while a new one loads in the background. Default: 0, so
   * callers wait for the new value.
   */
  readonly stale?: Duration | undefined;
  /**
   * How long to wait for another process's load before this process also loads the value. Default: the module's `wait`,
   * which is 15 s unless set.
   */
  readonly wait?: Duration | undefined;
}

/** The validated options of `refresh()`, with durations in ms. */
export interface RefreshRequest {
  readonly freshMs: number;
  /** How long a value is usable: `fresh` plus `stale`. */
  readonly ttlMs: number;
  /** Cancels only this caller's wait. It is kept out of `settings` because other callers share the load. */
  readonly signal: AbortSignal | undefined;
  /** The settings of the lock. */
  readonly settings: Settings;
}

/** @throws LockOptionsError if an option is missing, unknown or invalid */
export function prepareRefresh(options: RefreshOptions, defaults: Settings): RefreshRequest {
  assertKnownOptions(options, ['fresh', 'stale', 'wait', 'lease', 'namespace', 'label', 'signal']);
  const { fresh, stale = 0, ...lockOptions } = options;
  const freshMs = parseDuration('fresh', fresh, { min: 1 });
  const settings = prepare(lockOptions, defaults);
  return {
    freshMs,
    ttlMs: Math.ceil(freshMs + parseDuration('stale', stale)),
    signal: lockOptions.signal,
    // A default `minHold` would delay the waiters after the value is ready.
    settings: { ...settings, ...NO_HOLD_LIMITS, signal: undefined, reentrant: true, role: 'cache' },
  };
}

/** Validates the arguments at run time, for callers without type checking. */
export function assertRefreshArguments(cache: unknown, load: unknown): void {
  if (!hasMethods(cache, 'get', 'set')) {
    throw new LockOptionsError('cache', 'must have the methods get(key) and set(key, value, ttlMs).');
  }

  if (typeof load !== 'function') {
    throw new LockUsageError(
      'refresh(cache, key, options, load) needs a function that loads the value as its last argument.',
    );
  }
}

/** Validates the cache of `invalidate()` at run time, for callers without type checking. */
export function assertDeletableCache(cache: unknown): void {
  if (hasMethods(cache, 'get', 'set', 'del') || hasMethods(cache, 'get', 'set', 'delete')) return;
  throw new LockOptionsError(
    'cache',
    'must have the methods get(key), set(key, value, ttlMs), and del(key) or delete(key).',
  );
}

function hasMethods(cache: unknown, ...names: string[]): boolean {
  return names.every((name) => typeof (Object(cache) as Record<string, unknown>)[name] === 'function');
}
