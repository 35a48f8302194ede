import type { StopSignal } from '../../core/util/cancellation.js';
import type { LeaseOrSet } from '../metadata/lock.rule.js';

/**
 * Runs `callback` under the lock. Settles with the callback's result after the lock is released.
 *
 * @param signal ends the wait. It replaces the request's `waitSignal`, so it must also abort when that one does
 */
export type RunUnderLock = (callback: (held: LeaseOrSet) => unknown, signal?: StopSignal) => Promise<unknown>;
