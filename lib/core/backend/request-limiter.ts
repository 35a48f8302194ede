import type { LockBackendError } from '../contract/errors.js';
import type { Clock } from '../time/clock.js';
import { Fifo, type FifoEntry } from '../util/fifo.js';

/** How a request waits for a slot. */
export interface WaitOptions {
  /** A small whole number. A request with a higher one goes first. Default: 0. */
  readonly priority?: number;
  /** Ends the wait with its reason. It must not have aborted yet. */
  readonly signal?: AbortSignal | undefined;
  /** Creates this request's error in {@link RequestLimiter.rejectOverdue}. Default: the cause itself. */
  readonly createOverdueError?: (cause: LockBackendError) => Error;
}

interface WaitingRequest extends FifoEntry<WaitingRequest> {
  /** In monotonic ms. */
  readonly since: number;
  readonly start: () => void;
  readonly fail: (cause: LockBackendError) => void;
}

/**
 * Limits how many requests are in flight, so that a burst waits in this process and not in front of the renewals. The
 * timeout of a request starts only when it is sent. Claims, jobs and `Admission` each have their own instances.
 */
export class RequestLimiter {
  /** The waiting requests, by priority. */
  readonly #queues: Fifo<WaitingRequest>[] = [];
  #runningCount = 0;
  #limit: number;

  constructor(
    private readonly clock: Clock,
    limit: number,
  ) {
    this.#limit = limit;
  }

  get limit(): number {
    return this.#limit;
  }

  get runningCount(): number {
    return this.#runningCount;
  }

  get isFull(): boolean {
    return this.#runningCount >= this.#limit;
  }

  get hasWaiting(): boolean {
    return this.#next !== undefined;
  }

  /** @param send must not wait for a lock, and must send one request at a time */
  async run<T>(send: () => Promise<T>, options?: WaitOptions): Promise<T> {
    if (this.isFull) await this.waitToEnter(options);
    else this.enter();

    try {
      return await send();
    } finally {
      this.leave();
    }
  }

  /** Takes a slot, even above the limit. */
  enter(): void {
    this.#runningCount++;
  }

  /** Resolves when the request has a slot. Only for a limiter that is full. */
  waitToEnter({ priority = 0, signal, createOverdueError }: WaitOptions = {}): Promise<void> {
    const queue = this.#getQueue(priority);
    return new Promise((resolve, reject) => {
      const endWait = (): void => {
        queue.remove(request);
        signal?.removeEventListener('abort', onAbort);
      };

      const onAbort = (): void => {
        endWait();
        reject(signal?.reason as Error);
      };

      const start = (): void => {
        endWait();
        this.enter();
        resolve();
      };

      const fail = (cause: LockBackendError): void => {
        endWait();
        reject(createOverdueError?.(cause) ?? cause);
      };

      const request: WaitingRequest = { previous: undefined, next: undefined, since: this.clock.mono(), start, fail };
      queue.push(request);
      signal?.addEventListener('abort', onAbort);
    });
  }

  /** Frees a slot, and starts as many waiting requests as the limit allows. */
  leave(newLimit = this.#limit): void {
    this.#runningCount--;
    this.#limit = newLimit;
    while (!this.isFull && this.#next) this.#next.start();
  }

  /** Fails the requests that have waited for at least `waitedMs`. */
  rejectOverdue(waitedMs: number, cause: LockBackendError): void {
    const latestSince = this.clock.mono() - waitedMs;

    for (const queue of this.#queues) {
      while (queue.head && queue.head.since <= latestSince) queue.head.fail(cause);
    }
  }

  get #next(): WaitingRequest | undefined {
    return this.#queues.findLast((queue) => queue.size > 0)?.head;
  }

  #getQueue(priority: number): Fifo<WaitingRequest> {
    while (this.#queues.length < priority) this.#queues.push(new Fifo());
    return (this.#queues[priority] ??= new Fifo());
  }
}
