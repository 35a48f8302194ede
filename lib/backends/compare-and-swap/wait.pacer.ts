import { systemClock } from '../../core/time/clock.js';
import { jittered, sleep } from '../../core/time/retry.js';
import type { Refusal } from './lock.state.js';

/** Watches the waiter's record, like the adapter's `watch`, but never rejects. */
export type Watch = (onChange: () => void, signal: AbortSignal) => Promise<void>;

const MIN_POLL_MS = 2;
/** The polling interval while a watch is active. It covers lost notifications, and refreshes the queue entry. */
const WATCHED_POLL_MS = 500;
/**
 * The default limit of the polling interval is this fraction of the time since the queue last moved, within these
 * bounds. It reduces polling for a key that is held for a long time, such as a leader's.
 */
const DEFAULT_LIMIT = { ratio: 1 / 100, minMs: 100, maxMs: WATCHED_POLL_MS };
/** How long the queue must stand still before a watch starts. For a shorter wait, polling is cheaper. */
const WATCH_AFTER_MS = 100;
/** The least delay per waiter ahead, so that one change does not make a whole queue read the record at once. */
const DELAY_PER_POSITION_MS = 2;

/**
 * Decides when a waiter makes its next attempt. The first waiter's delay is a quarter of the time since the queue last
 * moved, so polling adds at most about a quarter to the time that the key was held. Waiters further back poll less.
 *
 * A process has one waiter per key and mode. The waiter polls, or uses the adapter's `watch` once its queue has not moved
 * for 100 ms. It writes every 1 to 3 s to keep its position, which also limits the delay that a stale `peek` can cause. Only
 * `read` can show that a lease has expired, or that a key is busy for a call with `wait: 0`.
 */
export class WaitPacer {
  #position = -1;
  #movedAt = 0;
  #isStopped = false;
  /** Whether the record may have changed since the last attempt began. */
  #isWoken = false;
  #endDelay: (() => void) | undefined;
  #watchController: AbortController | undefined;
  #isWatching = false;

  constructor(
    private readonly maxPollMs: number | undefined,
    private readonly watch: Watch | undefined,
  ) {}

  /** Whether the waiter must give up. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Resolves when the next attempt is due, or after `stop`, with whether the waiter was woken. */
  async delay({ position, remainingMs = Infinity }: Refusal): Promise<boolean> {
    if (this.#isStopped) return true;
    const now = systemClock.mono();
    if (position !== this.#position) this.#movedAt = now;
    this.#position = position;
    const stillMs = now - this.#movedAt;
    if (stillMs >= WATCH_AFTER_MS) this.#startWatch();

    const maxPollMs = this.maxPollMs ?? getDefaultLimitMs(stillMs);
    const backOffMs = Math.min(Math.max(MIN_POLL_MS, stillMs / 4) * (position + 1), maxPollMs);
    const pollMs = jittered(this.#isWatching ? WATCHED_POLL_MS : backOffMs);

    if (!this.#isWoken) {
      await new Promise<void>((resolve) => {
        const timer = systemClock.setTimer(resolve, Math.min(pollMs, remainingMs + 1), true);

        this.#endDelay = () => {
          timer.cancel();
          resolve();
        };
      });
    }

    const restMs = now + Math.min(position * DELAY_PER_POSITION_MS, maxPollMs) - systemClock.mono();
    if (restMs >= 1 && !this.isStopped) await sleep(restMs, { keepAlive: true });
    const wasWoken = this.#isWoken;
    this.#isWoken = false;
    return wasWoken;
  }

  wake(): void {
    this.#isWoken = true;
    this.#endDelay?.();
  }

  /** Ends the current delay and the watch. */
  stop(): void {
    this.#isStopped = true;
    this.#watchController?.abort();
    this.wake();
  }

  #startWatch(): void {
    if (!this.watch || this.#watchController) return;
    this.#watchController = new AbortController();
    let hasEnded = false;
    const onChange = (): void => {
      this.#isWatching = !hasEnded;
      this.wake();
    };

    void this.watch(onChange, this.#watchController.signal).then(() => {
      hasEnded = true;
      onChange();
    });
  }
}

function getDefaultLimitMs(stillMs: number): number {
  const { ratio, minMs, maxMs } = DEFAULT_LIMIT;
  return Math.min(Math.max(stillMs * ratio, minMs), maxMs);
}
