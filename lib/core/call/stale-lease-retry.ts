/*
 * Reacquires leases that went stale before their callback could start. Here, "stale" means that less than half of the
 * lease is left.
 *
 * A lease reaches its caller a few microtasks after the acquire loop accepted the grant. Other code can block the event
 * loop in between and use up most of the lease. The caller therefore checks its leases again just before it uses them.
 * If any is stale, the caller releases all of them and acquires them again.
 *
 * No callback has run at that point, so the retry is safe and `minHold` does not apply. The first retry is always
 * allowed, even with `wait: 0`. Further retries are allowed only within the call's `wait` timeout.
 *
 * A grant with less than half of its lease left (on ZooKeeper, of its session) is requested again. All but the last of
 * several keys, and the lease of a job or `once()`, may start with less.
 */

import type { Clock } from '../time/clock.js';
import { LockLostError } from '../contract/errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import type { Call } from './call.js';

/**
 * Only the last lease must have half of its length left. Earlier leases in the list are between renewals, and only have
 * to be valid.
 */
export function hasStaleLease(leases: readonly InternalLease[]): boolean {
  return leases.some((lease, i) => isStale(lease) && (i === leases.length - 1 || lease.remainingMs === 0));
}

/** A reentrant call cannot get a newer lease, because the outer callback is already running. */
function isStale(lease: InternalLease): boolean {
  return !lease.isReentrant && !lease.hasHalfLeft;
}

export async function releaseUnused(leases: readonly InternalLease[]): Promise<void> {
  await Promise.all(leases.toReversed().map((lease) => lease.releaseUnused()));
}

/**
 * Releases the stale leases of an attempt, which is counted from 1.
 *
 * @throws LockLostError if no attempt is left
 */
export async function prepareRetry(
  call: Call,
  stale: readonly InternalLease[],
  attempt: number,
  clock: Pick<Clock, 'mono'>,
): Promise<void> {
  await releaseUnused(stale);
  if (attempt === 1 || clock.mono() < call.deadline) return;
  const lease = stale.at(-1);
  throw new LockLostError('expired', { key: lease?.storeKey, backend: lease?.backend });
}
