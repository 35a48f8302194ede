import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import { systemClock } from '../../core/time/clock.js';

/**
 * The requests that one window may have in flight. Three full batches keep a nearby server busy. For a distant one, the
 * limit grows with the round trip, and allows more than the 3 renewals per ms that the default quota needs.
 */
const LIMIT = { minRequests: 600, requestsPerRoundTripMs: 5 };
/** The shortest round trip must be able to rise, for example after a failover to another region. */
const ROUND_TRIP_MAX_AGE_MS = 60_000;

interface Batch {
  readonly length: number;
}

/**
 * Holds batches (commands with the reads or writes of many keys) back for a short time while many requests are in
 * flight. Each kind of batch has its own window.
 *
 * The server works on all its commands at once. If they piled up there during a stall, they would reach their time limit
 * together, and their retries would keep the server overloaded.
 *
 * While a batch is overdue, the server may be unreachable. No batch waits then, because its requests would later compete
 * with their own retries.
 */
export class BatchWindow {
  readonly #inFlight = new Set<Batch>();
  /** The batches in flight that have had no reply for `#maxWaitMs`. */
  readonly #overdue = new Set<Batch>();
  /** The functions that start the waiting batches, oldest first. */
  readonly #waiting = new Set<() => void>();
  #shortestRoundTrip = { ms: 0, measuredAt: -Infinity };

  constructor(private readonly getTimeoutMs: () => number) {}

  async run<T>(batch: Batch, send: () => Promise<T>): Promise<T> {
    if (this.#isFull) await this.#waitToEnter(batch);
    else this.#inFlight.add(batch);

    const sentAt = systemClock.mono();
    const timer = setTimeout(() => this.#noteOverdue(batch), this.#maxWaitMs);

    try {
      const result = await send();
      this.#noteReply(sentAt);
      return result;
    } finally {
      clearTimeout(timer);
      this.#inFlight.delete(batch);
      this.#overdue.delete(batch);
      this.#startWaiting();
    }
  }

  /** Capped at the default timeout, because renewals wait here, and a longer timeout does not extend their leases. */
  get #maxWaitMs(): number {
    return TIMEOUT_SHARES.mongodbBatch * Math.min(this.getTimeoutMs(), OPERATION_TIMEOUT_MS);
  }

  get #isFull(): boolean {
    if (this.#overdue.size > 0) return false;
    const requests = [...this.#inFlight].reduce((sum, { length }) => sum + length, 0);
    return requests >= Math.max(LIMIT.minRequests, LIMIT.requestsPerRoundTripMs * this.#shortestRoundTrip.ms);
  }

  #waitToEnter(batch: Batch): Promise<void> {
    return new Promise((resolve) => {
      const enter = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(enter);
        this.#inFlight.add(batch);
        resolve();
      };

      const timer = setTimeout(enter, this.#maxWaitMs);
      this.#waiting.add(enter);
    });
  }

  #noteOverdue(batch: Batch): void {
    this.#overdue.add(batch);
    this.#startWaiting();
  }

  #noteReply(sentAt: number): void {
    const now = systemClock.mono();
    const ms = now - sentAt;
    const isShortest = ms <= this.#shortestRoundTrip.ms;
    const isOutdated = now - this.#shortestRoundTrip.measuredAt > ROUND_TRIP_MAX_AGE_MS;
    if (isShortest || isOutdated) this.#shortestRoundTrip = { ms, measuredAt: now };
  }

  #startWaiting(): void {
    for (const enter of this.#waiting) {
      if (this.#isFull) return;
      enter();
    }
  }
}
