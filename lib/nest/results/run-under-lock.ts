import type { LeaseOrSet } from '../metadata/lock.rule.js';

/** Runs `callback` under the lock. Settles with the callback's result after the lock is released. */
export type RunUnderLock = (callback: (held: LeaseOrSet) => unknown, signal?: AbortSignal) => Promise<unknown>;
