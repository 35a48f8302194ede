import { isLockError, type LockError } from '../contract/errors.js';
import type { Clock } from '../time/clock.js';
import { exponentialDelay, sleep } from '../time/retry.js';

const retryDelay = (retry: number): number => exponentialDelay(retry, 50, 5_000);

/**
 * Tracks retries and other work that may outlive its caller. Shutdown ends the delays early, and waits for the work
 * before the backend closes.
 */
export class BackgroundWork {
  /** Each function ends one delay. They do not listen to a signal, because adding a listener searches all the others. */
  readonly #delays = new Set<() => void>();
  readonly #pending = new Set<Promise<unknown>>();
  #isClosing = false;

  constructor(private readonly clock: Clock) {}

  isClosing(): boolean {
    return this.#isClosing;
  }

  /** Makes {@link close} wait for `work`. */
  track<T>(work: Promise<T>): Promise<T> {
    const untrack = (): void => {
      this.#pending.delete(work);
    };

    this.#pending.add(work);
    work.then(untrack, untrack);
    return work;
  }

  /** Retries after backend errors until an attempt succeeds. Shutdown allows one last attempt. */
  async retryUntilClosed<T>(attempt: () => Promise<T>, onFailure: (error: LockError) => void): Promise<T> {
    for (let retry = 0; ; retry++) {
      const isLastAttempt = this.isClosing();

      try {
        return await attempt();
      } catch (error) {
        if (isLastAttempt || !isLockError(error) || error.code !== 'LOCK_BACKEND') throw error;
        onFailure(error);
        // A caller awaits the result, so the process must not exit during the delay.
        await this.delay(retryDelay(retry), true);
      }
    }
  }

  /** Retries an operation that has just failed, until the monotonic time `until`. Shutdown allows one last attempt. */
  async retryUntil(attempt: () => Promise<unknown>, until: number): Promise<void> {
    const isAllowed = (retry: number): boolean => !this.isClosing() && this.clock.mono() + retryDelay(retry) < until;

    for (let retry = 0; isAllowed(retry); retry++) {
      await this.delay(retryDelay(retry));

      try {
        await attempt();
        return;
      } catch (error) {
        if (!isAllowed(retry + 1)) throw error;
      }
    }
  }

  /** Resolves after `ms`, or at shutdown. */
  delay(ms: number, keepAlive = false): Promise<void> {
    if (this.#isClosing) return Promise.resolve();

    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#delays.delete(end);
        resolve();
      };

      const timer = this.clock.setTimer(end, ms, keepAlive);
      this.#delays.add(end);
    });
  }

  /** Ends all delays, and waits up to `timeoutMs` for the tracked work. */
  async close(timeoutMs: number): Promise<void> {
    this.#isClosing = true;
    for (const end of this.#delays) end();

    const settled = new AbortController();
    void Promise.allSettled(this.#pending).then(() => settled.abort());
    await sleep(timeoutMs, { signal: settled.signal, keepAlive: true, clock: this.clock });
  }
}
