import type { HoldWatcher } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/time/clock.js';
import type { LockConfirmation } from './lock-confirmation.js';
import type { TrackedLock } from './restart-recovery.js';
import { getAgeMs } from './server-period.js';

/**
 * After this long without a confirmation, the server is asked whether it still has the lock. The default lease is
 * renewed more often, so it causes no such check.
 */
const CHECK_AFTER_MS = 5_000;

/** The part of a RestorableLock that its watch reads. */
export interface WatchedLock {
  /** `false` once the lease has ended or was revoked. */
  readonly isActive: boolean;
  readonly isRenewing: boolean;
  /** Whether the server that last confirmed the lock has been replaced. */
  readonly isUnconfirmed: boolean;
  readonly confirmation: LockConfirmation;
  /** Asks the server whether it has the lock. */
  isStored(): Promise<boolean>;
}

/**
 * Watches one held lock between its renewals. `RestartRecovery` calls it periodically, and at once after a restart or a
 * failover. It never changes the lock. If the server may lack the lock, it reports the lease as suspect, which makes
 * the holder renew. That renewal restores the lock or ends the lease.
 */
export class LockWatch implements TrackedLock {
  previous: TrackedLock | undefined = undefined;
  next: TrackedLock | undefined = undefined;
  /** When the latest check began, in monotonic ms. It is `Infinity` during a check, so that no second one starts. */
  #checkedAt = -Infinity;

  constructor(
    private readonly lock: WatchedLock,
    readonly holder: HoldWatcher,
  ) {}

  get isActive(): boolean {
    return this.lock.isActive;
  }

  needsPing(ms: number): boolean {
    return !this.lock.isUnconfirmed && getAgeMs(this.lock.confirmation.lastContact) > ms;
  }

  checkIfDue(): void {
    const now = systemClock.mono();
    const isDue = now - Math.max(this.lock.confirmation.sentAt.mono, this.#checkedAt) > CHECK_AFTER_MS;
    if (!isDue || this.lock.isUnconfirmed) return;

    // A check that fails is repeated when the next one is due.
    this.#checkedAt = Infinity;
    const onSettled = (): void => void (this.#checkedAt = now);
    this.#renewIfMissing().then(onSettled, onSettled);
  }

  renewIfUnconfirmed(cause: Error): void {
    if (this.lock.isUnconfirmed && !this.lock.isRenewing) this.holder.suspected(cause);
  }

  /** Makes the holder renew a lock that the server lacks. That ends the lease, unless the server was replaced. */
  async #renewIfMissing(): Promise<void> {
    const isStored = await this.lock.isStored();
    if (!isStored && this.isActive) this.holder.suspected(new Error('Redis no longer has the lock.'));
  }
}
