import type { LockerContext } from '../lease/context.js';
import { isLockError } from '../contract/errors.js';
import type { HeldLease } from '../lease/held-lease.js';
import { sleep } from '../time/retry.js';

/**
 * Requests the lock of a leader or a job, and waits until it is granted, the signal aborts or `waitMs` (default: 24 h)
 * has passed. `isStandby` marks a wait to take over from the current holder, which `list()` leaves out.
 */
export type Candidacy = (
  signal: AbortSignal,
  options: { readonly waitMs?: number | undefined; readonly isStandby?: boolean },
) => Promise<HeldLease>;

/** The codes of errors that a retry cannot fix. */
const PERMANENT_ERROR_CODES = new Set(['LOCK_OPTIONS', 'LOCK_KEY', 'LOCK_USAGE']);

/** The delay before a retry after a backend error. */
const RETRY_DELAY_MS = 1_000;

/**
 * Retries the backend operations of a leader election or a scheduled job until they succeed or the stop signal aborts.
 */
export class RetryLoop {
  #hasWarned = false;

  constructor(
    private readonly context: LockerContext,
    private readonly label: string,
    private readonly stopSignal: AbortSignal,
  ) {}

  /**
   * Waits for the lock indefinitely. Returns `undefined` if stopped, and releases a lease that was granted just as the
   * stop signal aborted.
   */
  async acquire(candidacy: Candidacy): Promise<HeldLease | undefined> {
    const lease = await this.retry(() => candidacy(this.stopSignal, { isStandby: true }));
    if (!lease || !this.stopSignal.aborted) return lease;
    await lease.releaseUnused();
    return undefined;
  }

  /** Repeats `attempt` after backend errors and wait timeouts. Returns `undefined` if stopped. */
  async retry<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (!this.#isStopped()) {
      try {
        const result = await attempt();
        this.#hasWarned = false;
        return result;
      } catch (error) {
        if (this.#isStopped()) break;
        if (!isLockError(error) || PERMANENT_ERROR_CODES.has(error.code)) throw error;
        // A single wait is limited to 24 h, so start the next one.
        if (error.code === 'LOCK_TIMEOUT') continue;
        this.context.telemetry.backgroundError(this.label, error);
        this.#warn(error);
        await this.pause(RETRY_DELAY_MS);
      }
    }

    return undefined;
  }

  /** Warns once per outage, because no caller receives the error. */
  #warn(error: Error): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.context.incidents.onPaused(this.label, error);
  }

  #isStopped(): boolean {
    return this.stopSignal.aborted;
  }

  /** Sleeps for `ms`, or until the stop signal aborts. */
  pause(ms: number): Promise<void> {
    return sleep(ms, { signal: this.stopSignal, keepAlive: true, clock: this.context.clock });
  }
}
