/*
 * While this process is blocked, by synchronous code or a pause, it cannot read replies. That is no fault of the
 * backend, so this clock keeps such time out of the timeouts and retry periods of requests.
 *
 * Only a long block counts. A process reads its replies between short ones, so they do not make a request fail, and
 * counting them would delay the report of a real outage in every busy process. Leases and `wait` use real time.
 *
 * Looking for blocks takes a frequent timer. A request therefore stops it when it ends, so that the periodic requests of
 * an idle holder do not keep it running.
 *
 * A block is long from 500 ms on, or from a quarter of the operation timeout if that is less. A request that times out
 * after a long block is sent again, at most twice with `wait: 0`. Only a release can still fail because of a block. It is
 * then retried in the background, and only an explicit `release()` throws.
 */

import { LockBackendError } from '../contract/errors.js';
import { TIMEOUT_SHARES } from '../contract/timeout-shares.js';
import type { ClockTimer } from '../time/clock.js';
import { ResponsiveClock } from '../time/responsive-clock.js';
import type { TimerQueue } from '../time/timer-queue.js';

/** The longest block that is ignored, however long the operation timeout is. */
const MAX_IGNORED_BLOCK_MS = 500;

/** How often a request without a `wait` is sent again. A process that is blocked all the time must still report an outage. */
export const MAX_REPEATS = 2;

/** Times the requests of one Locker. Each `now` is a monotonic time. */
export class RequestClock {
  readonly #responsive: ResponsiveClock;

  /** @param timeoutMs the operation timeout */
  constructor(
    private readonly clock: TimerQueue,
    private readonly timeoutMs: number,
  ) {
    this.#responsive = new ResponsiveClock(clock, Math.min(TIMEOUT_SHARES.longBlock * timeoutMs, MAX_IGNORED_BLOCK_MS));
  }

  /** The total length of the long blocks so far. Only a difference between two results has a meaning. */
  getBlockedMs(now: number): number {
    return this.#responsive.getBlockedMs(now);
  }

  /** Like {@link getBlockedMs}, and keeps looking for blocks until the process has run for another `ms`. */
  watch(now: number, ms = this.timeoutMs): number {
    // Otherwise a request that begins in the turn of a block would seem to have been delayed by it.
    this.#responsive.endBlock(now);
    this.#responsive.start(now, ms);
    return this.getBlockedMs(now);
  }

  /** Calls `onTimeout` when the process has run for `ms`, and has read the replies that arrived in that time. */
  startTimeout(ms: number, onTimeout: () => void): ClockTimer {
    const startedAt = this.clock.mono();
    const blockedAtStartMs = this.#beginRequest(startedAt);
    let hasEnded = false;
    const cancel = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      timer.cancel();
      this.#responsive.release();
    };

    const check = (now: number): void => {
      const dueAt = startedAt + ms + (this.getBlockedMs(now) - blockedAtStartMs);

      if (dueAt > now) {
        timer = this.clock.at(dueAt, check, { afterIo: true });
        return;
      }

      cancel();
      onTimeout();
    };

    let timer = this.clock.at(startedAt + ms, check, { afterIo: true });
    return { cancel };
  }

  /**
   * Sends an idempotent request again if a block may have caused its failure, because the timeouts of drivers count
   * real time. It does so until the process has run for the operation timeout.
   */
  async repeatIfBlocked<T>(send: () => Promise<T>): Promise<T> {
    const startedAt = this.clock.mono();
    const blockedAtStartMs = this.getBlockedMs(startedAt);

    for (let repeats = 0; ; repeats++) {
      const blockedAtSendMs = this.#beginRequest(this.clock.mono());

      try {
        return await send();
      } catch (error) {
        const now = this.clock.mono();
        const blockedMs = this.getBlockedMs(now);
        const hasTimeLeft = now - startedAt - (blockedMs - blockedAtStartMs) < this.timeoutMs;
        const isTransient = error instanceof LockBackendError && error.transient;
        if (!isTransient || blockedMs <= blockedAtSendMs || !hasTimeLeft || repeats === MAX_REPEATS) throw error;
      } finally {
        this.#responsive.release();
      }
    }
  }

  close(): void {
    this.#responsive.stop();
  }

  /** Like {@link watch}, but looks for blocks until the caller releases the responsive clock. */
  #beginRequest(now: number): number {
    this.#responsive.endBlock(now);
    this.#responsive.retain(now);
    return this.getBlockedMs(now);
  }
}
