import type { RequestClock } from '../../backend/request-clock.js';
import type { TimerQueue } from '../../time/timer-queue.js';
import type { ClockTimer } from '../../time/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../contract/deadline.js';

/** The timeout of a single call whose reply was lost while other calls still get replies. */
const MAX_CALL_MS = 30_000;

/**
 * Applies timeouts to the calls to one cache. All calls in flight fail when the cache has not replied to any call for 2
 * s. A 2 s timeout per call would be wrong: thousands of concurrent calls can queue for longer than that on a healthy
 * cache. Time in which this process is blocked does not count.
 */
export class CacheWatchdog {
  /** The reject function and the start time of each call in flight, oldest first. */
  readonly #calls = new Map<(error: Error) => void, number>();
  #lastReplyAt = 0;
  #timer: ClockTimer | undefined;

  constructor(
    private readonly clock: TimerQueue,
    private readonly requestClock: RequestClock,
  ) {}

  call<T>(operation: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const startedAt = this.#readTime();
      if (this.#calls.size === 0) this.#lastReplyAt = startedAt;
      this.#calls.set(reject, startedAt);
      this.#timer ??= this.#scheduleCheck(OPERATION_TIMEOUT_MS);

      const onSettled = (): void => {
        this.#lastReplyAt = this.#readTime();
        this.#calls.delete(reject);
        if (this.#calls.size > 0) return;
        this.#timer?.cancel();
        this.#timer = undefined;
      };

      operation().finally(onSettled).then(resolve, reject);
    });
  }

  #readTime(): number {
    const now = this.clock.mono();
    return now - this.requestClock.watch(now, OPERATION_TIMEOUT_MS);
  }

  #scheduleCheck(delayMs: number): ClockTimer {
    return this.clock.at(this.clock.mono() + delayMs, () => this.#checkTimeouts(), { afterIo: true });
  }

  #checkTimeouts(): void {
    const now = this.#readTime();
    const isUnresponsive = now - this.#lastReplyAt >= OPERATION_TIMEOUT_MS;

    for (const [reject, startedAt] of this.#calls) {
      if (!isUnresponsive && now - startedAt < MAX_CALL_MS) break;
      this.#calls.delete(reject);
      reject(
        new Error(
          `The cache passed to refresh() did not reply within ${String(Math.round(now - startedAt))} ms. Check that it is reachable.`,
        ),
      );
    }

    this.#timer = this.#calls.size > 0 ? this.#scheduleCheck(OPERATION_TIMEOUT_MS / 4) : undefined;
  }
}
