import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { LockBackendError } from '../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import { BACKEND_NAME } from './mongodb.errors.js';

/** Three full batches keep a server busy. */
const MAX_REQUESTS = 600;

interface Batch {
  readonly length: number;
}

/**
 * Holds batches back while many requests are in flight.
 *
 * The server works on all its commands at once. If they piled up there during a stall, they would reach their time limit
 * together, and their retries would keep the server overloaded.
 */
export class BatchWindow {
  readonly #inFlight = new Set<Batch>();
  /** The functions that start the waiting batches, oldest first. */
  readonly #waiting = new Set<() => void>();

  constructor(private readonly getTimeoutMs: () => number) {}

  async run<T>(batch: Batch, send: () => Promise<T>): Promise<T> {
    if (this.#isFull) await this.#waitToEnter(batch);
    else this.#inFlight.add(batch);

    const timer = setTimeout(() => this.#leave(batch), this.#hangsAfterMs);
    try {
      return await send();
    } finally {
      clearTimeout(timer);
      this.#leave(batch);
    }
  }

  /** A batch that hangs is no load. A longer timeout does not make the leases longer, whose renewals wait behind it. */
  get #hangsAfterMs(): number {
    return TIMEOUT_SHARES.mongodbBatch * Math.min(this.getTimeoutMs(), OPERATION_TIMEOUT_MS);
  }

  get #isFull(): boolean {
    return [...this.#inFlight].reduce((sum, { length }) => sum + length, 0) >= MAX_REQUESTS;
  }

  /** Gives up when the callers have, so that an outage leaves no backlog. */
  #waitToEnter(batch: Batch): Promise<void> {
    return new Promise((resolve, reject) => {
      const enter = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(enter);
        this.#inFlight.add(batch);
        resolve();
      };
      const giveUp = (): void => {
        this.#waiting.delete(enter);
        reject(createOverloadError());
      };
      const timer = setTimeout(giveUp, this.getTimeoutMs());
      this.#waiting.add(enter);
    });
  }

  #leave(batch: Batch): void {
    this.#inFlight.delete(batch);
    for (const enter of this.#waiting) {
      if (this.#isFull) return;
      enter();
    }
  }
}

function createOverloadError(): LockBackendError {
  const message =
    'MongoDB did not get to this request in time. Check that the server is reachable. If it is overloaded, lock fewer keys at once.';
  return new LockBackendError(message, { backend: BACKEND_NAME, outcome: 'not-applied', transient: true });
}
