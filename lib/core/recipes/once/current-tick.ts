import { findInLeaseScope } from '../../lease/current-lease.js';
import { LockUsageError } from '../../contract/errors.js';
import type { Lease } from '../../lease/lease.js';

const ticks = new WeakMap<object, number>();

/** The work under this lease is done for that instant. */
export function setTick(lease: Lease, tick: number): void {
  ticks.set(lease, tick);
}

/** In ms since 1970; `undefined` for a lease that is no job's. */
export function getTick(lease: object): number | undefined {
  return ticks.get(lease);
}

/**
 * The time at which the running job was due by its schedule. It is the same in every process. Use it instead of the clock: when
 * another process takes the job over, it may run much later.
 *
 * @throws LockUsageError outside of a job with `once: 'tick'`
 */
export function currentTick(): Date {
  const tick = findInLeaseScope(getTick);
  if (tick !== undefined) return new Date(tick);
  throw new LockUsageError("There is no tick here. Call currentTick() inside a method with `once: 'tick'`.");
}
