import type { LockerContext } from '../lease/context.js';
import { isLockError } from '../contract/errors.js';
import type { HeldLease } from '../lease/held-lease.js';
import { sleep } from '../util/retry.js';
import { warn } from '../util/warn.js';

/** Asks for a key, and waits for it until the signal aborts. */
export type Candidacy = (signal: AbortSignal) => Promise<HeldLease>;

/** Errors that no repetition mends. */
const MISTAKES = new Set(['LOCK_OPTIONS', 'LOCK_KEY', 'LOCK_USAGE']);

/** Before a store that failed is asked again. */
const RETRY_MS = 1_000;

/** Waits for something for as long as it takes, in a process that may be told to stop. */
export class RetryLoop {
  #isWarned = false;

  constructor(
    private readonly context: LockerContext,
    /** In telemetry. */
    private readonly label: string,
    private readonly stop: AbortSignal,
  ) {}

  /** `undefined`: it was told to stop. Also in the moment of the grant, when nobody waited any more who could have heard it. */
  async acquire(candidacy: Candidacy): Promise<HeldLease | undefined> {
    const lease = await this.retry(() => candidacy(this.stop));
    if (!lease || !this.stop.aborted) return lease;
    await lease.releaseUnused();
    return undefined;
  }

  /** Repeats what fails because of the store. `undefined`: it was told to stop. */
  async retry<T>(attempt: () => Promise<T>): Promise<T | undefined> {
    while (!this.#isStopped()) {
      try {
        const result = await attempt();
        this.#isWarned = false;
        return result;
      } catch (error) {
        if (this.#isStopped()) break;
        if (!isLockError(error) || MISTAKES.has(error.code)) throw error;
        // The longest wait that there is has ended.
        if (error.code === 'LOCK_TIMEOUT') continue;
        this.context.telemetry.backgroundError(this.label, error);
        this.#warn(error);
        await this.pause(RETRY_MS);
      }
    }
    return undefined;
  }

  /** Once for each time that it goes on: nobody is there who gets the error. */
  #warn(error: Error): void {
    if (this.#isWarned) return;
    this.#isWarned = true;
    warn('STORE', `${JSON.stringify(this.label)} waits for its lock store, which fails. ${error.message}`);
  }

  #isStopped(): boolean {
    return this.stop.aborted;
  }

  /** Ends early when it is told to stop. */
  pause(ms: number): Promise<void> {
    return sleep(ms, { signal: this.stop, keepAlive: true, clock: this.context.clock });
  }
}
