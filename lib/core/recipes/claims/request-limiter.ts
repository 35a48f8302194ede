import type { BackendClient } from '../../backend/backend-client.js';
import { LockBackendError } from '../../contract/errors.js';
import type { Clock } from '../../util/clock.js';
import { Fifo, type FifoEntry } from '../../util/fifo.js';

const MAX_RUNNING = 32;

interface WaitingRequest extends FifoEntry<WaitingRequest> {
  readonly key: string;
  /** In monotonic ms. */
  readonly since: number;
  readonly start: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * Limits how many requests are in flight, so that a burst waits here and not in front of the requests for leases.
 *
 * A request waits for as long as those ahead of it succeed. When one fails, all requests that have waited for longer than
 * the operation timeout fail too. Otherwise a backend that hangs would cost the last request many timeouts.
 */
export class RequestLimiter {
  readonly #waiting = new Fifo<WaitingRequest>();
  #runningCount = 0;

  constructor(
    private readonly client: BackendClient,
    private readonly clock: Clock,
  ) {}

  async run<T>(key: string, send: () => Promise<T>): Promise<T> {
    if (this.#runningCount < MAX_RUNNING) this.#runningCount++;
    else await this.#waitForTurn(key);
    try {
      return await send();
    } catch (error) {
      if (error instanceof LockBackendError) this.#rejectOverdue(error);
      throw error;
    } finally {
      this.#startNext();
    }
  }

  #waitForTurn(key: string): Promise<void> {
    return new Promise((start, reject) => {
      this.#waiting.push({ previous: undefined, next: undefined, key, since: this.clock.mono(), start, reject });
    });
  }

  #startNext(): void {
    const next = this.#waiting.head;
    if (next) {
      this.#waiting.remove(next);
      next.start();
    } else {
      this.#runningCount--;
    }
  }

  #rejectOverdue(cause: LockBackendError): void {
    const { timeoutMs, backend } = this.client;
    const message = `A request for a claim was not sent within ${String(timeoutMs)} ms, and an earlier one has failed. ${cause.message}`;
    for (const request of this.#waiting) {
      if (this.clock.mono() - request.since < timeoutMs) return;
      this.#waiting.remove(request);
      const context = { key: request.key, backend: backend.name, transient: cause.transient, cause };
      // The call may have written in an earlier attempt.
      request.reject(new LockBackendError(message, { ...context, outcome: 'unknown' }));
    }
  }
}
