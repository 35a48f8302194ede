import { searchScopes } from '../../../lease/lease-scope.js';
import { LockUsageError } from '../../../contract/errors.js';
import type { Lease } from '../../../lease/lease.js';

const ticks = new WeakMap<object, number>();

/** Records the tick that a job runs for under this lease. */
export function setTick(lease: Lease, tick: number): void {
  ticks.set(lease, tick);
}

/** Returns the tick in ms since the Unix epoch, or `undefined` if the lease does not belong to a scheduled job. */
export function getTick(lease: object): number | undefined {
  return ticks.get(lease);
}

/**
 * Returns the time at which the current job run was scheduled. It is the same in every process. Use it instead of the
 * current time, because a run that another process takes over may start much later.
 *
 * @throws LockUsageError if called outside a job with `once: 'tick'`
 */
export function currentTick(): Date {
  const tick = searchScopes((scope) => scope.tick);
  if (tick !== undefined) return new Date(tick);
  throw new LockUsageError(
    "currentTick() was called outside a scheduled job. Call it inside a method with `once: 'tick'`.",
  );
}
