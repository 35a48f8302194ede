/*
 * A grant reaches its caller a few microtasks after it was accepted. Other work can block the event loop in between, so the caller
 * checks its leases again, and takes them a second time if too little is left.
 */

import type { Clock } from './util/clock.js';
import { LockLostError } from './contract/errors.js';
import type { InternalLease } from './lease/internal-lease.js';
import type { Settings } from './contract/options.js';

/** Only the newest grant must have half of its lease left. Earlier keys of a list are between two renewals, and only have to be valid. */
export function hasStaleLease(leases: readonly InternalLease[]): boolean {
  return leases.some((lease, i) => lease.isStale && (i === leases.length - 1 || lease.remainingMs === 0));
}

export async function releaseUnused(leases: readonly InternalLease[]): Promise<void> {
  await Promise.all(leases.toReversed().map((lease) => lease.releaseUnused()));
}

/** The retakes of one call. They share its wait timeout, but the first one is always allowed. */
export class StaleLeaseRetry {
  #isFirst = true;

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
    const leftMs = this.startedAt + waitMs - this.clock.mono();
    if (leftMs <= 0 && !this.#isFirst) {
      const lease = stale.at(-1);
      throw new LockLostError('expired', { key: lease?.storeKey, backend: lease?.backend });
    }
    this.#isFirst = false;
    return { ...this.settings, waitMs: waitMs === 0 ? 0 : Math.max(1, leftMs) };
  }
}
