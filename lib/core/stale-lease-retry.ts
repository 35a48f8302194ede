/*
 * Reacquires leases that went stale before their callback could start.
 *
 * A lease reaches its caller a few microtasks after the acquire loop accepted the grant. Other code can block the event
 * loop in between and use up most of the lease. The caller therefore checks its leases again just before it uses them.
 * If any is stale, the caller releases all of them and acquires them again.
 *
 * No callback has run at that point, so the retry is safe and `minHold` does not apply. The first retry is always
 * allowed, even with `wait: 0`. Further retries are allowed only within the call's `wait` timeout.
 */

import type { Clock } from './util/clock.js';
import { LockLostError } from './contract/errors.js';
import type { InternalLease } from './lease/internal-lease.js';
import type { Settings } from './contract/options.js';

/**
 * Only the last lease must have half of its length left. Earlier leases in the list are between renewals, and only have
 * to be valid.
 */
export function hasStaleLease(leases: readonly InternalLease[]): boolean {
  return leases.some((lease, i) => lease.isStale && (i === leases.length - 1 || lease.remainingMs === 0));
}

export async function releaseUnused(leases: readonly InternalLease[]): Promise<void> {
  await Promise.all(leases.toReversed().map((lease) => lease.releaseUnused()));
}

/** Tracks the retries of one call. They share the call's wait timeout, but the first retry is always allowed. */
export class StaleLeaseRetry {
  #isFirstRetry = true;

  /** @param startedAt when the call began, in monotonic ms */
  constructor(
    private readonly settings: Settings,
    private readonly startedAt: number,
    private readonly clock: Pick<Clock, 'mono'>,
  ) {}

  /**
   * Releases the stale leases.
   *
   * @returns the settings for the next attempt
   * @throws LockLostError if no attempt is left
   */
  async prepareNextAttempt(stale: readonly InternalLease[]): Promise<Settings> {
    await releaseUnused(stale);
    const { waitMs } = this.settings;
    const remainingMs = this.startedAt + waitMs - this.clock.mono();
    if (remainingMs <= 0 && !this.#isFirstRetry) {
      const lease = stale.at(-1);
      throw new LockLostError('expired', { key: lease?.storeKey, backend: lease?.backend });
    }
    this.#isFirstRetry = false;
    return { ...this.settings, waitMs: waitMs === 0 ? 0 : Math.max(1, remainingMs) };
  }
}
