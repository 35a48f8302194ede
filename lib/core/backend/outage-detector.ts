/*
 * A wait can end while the request for its key still has no reply. The backend is then either slow, and the call has timed
 * out, or it is down, and the call fails with LockBackendError. `findOutage` tells the two apart.
 *
 * Only requests that acquire or release a key count as evidence, because a backend whose lock table is blocked may still
 * answer others. It makes no difference which call sent a request. Time in which this process is blocked does not count.
 *
 * The decision can be wrong in three cases:
 *
 * - In the first `SILENCE_MS` of an outage, a call can count as busy. A broker's event whose lock request got no reply
 *   is therefore never skipped, but fails with LockTimeoutError.
 * - A call in the backend's own queue, as on ZooKeeper, counts as busy until the driver reports the outage.
 * - After an outage, a call whose `wait` is shorter than a round trip counts as unavailable until the first reply
 *   arrives.
 */

import { isUnsent } from '../contract/errors.js';
import { ResponsiveClock } from '../time/responsive-clock.js';
import type { TimerQueue } from '../time/timer-queue.js';
import { RecentFailures } from './recent-failures.js';
import { RecentReplies } from './recent-replies.js';

/** A backend that is silent for this long is down, not slow. */
const SILENCE_MS = 500;

interface Outage {
  /** The error of a failed request, if there was one. */
  readonly cause?: unknown;
}

/** Follows the requests of one Locker. Each `monoNow` is a monotonic time. All other times are on a ResponsiveClock. */
export class OutageDetector {
  readonly #clock: ResponsiveClock;
  readonly #failures = new RecentFailures();
  readonly #replies = new RecentReplies(SILENCE_MS);
  /** When the first request since the latest reply was sent, or `Infinity` if there is none. */
  #silentSince = Infinity;

  constructor(clock: TimerQueue) {
    this.#clock = new ResponsiveClock(clock);
  }

  /** @returns the `sentAt` of the request, which the other methods take */
  onRequest(monoNow: number): number {
    const now = this.#clock.start(monoNow, SILENCE_MS);
    this.#silentSince = Math.min(this.#silentSince, now);
    return now;
  }

  onReply(key: string, sentAt: number, monoNow: number): void {
    const now = this.#clock.start(monoNow, SILENCE_MS);
    this.#silentSince = Infinity;
    this.#failures.delete(key, now);
    this.#replies.add(sentAt, now);
  }

  onFailure(key: string, error: unknown, monoNow: number): void {
    this.#failures.add(key, error, this.#clock.read(monoNow));
  }

  /**
   * @param sentAt when the oldest unanswered request for the key was sent
   * @param wasSeenHeld whether the caller has learned during its wait that the key was held
   * @returns `undefined` if the backend is only slower than the wait
   */
  findOutage(key: string, sentAt: number, wasSeenHeld: boolean, monoNow: number): Outage | undefined {
    const now = this.#clock.read(monoNow);

    // The latest request for this key has failed.
    const failure = this.#failures.find(key, now);
    if (failure) return { cause: failure.error };

    // The request for this key should have had its reply by now.
    if (this.#isOverdue(sentAt, now)) return {};

    // A short wait on a new key ends before its request is overdue, so the requests for other keys decide.
    if (this.#isBackendSilent(now) && !wasSeenHeld) return {};

    return undefined;
  }

  /**
   * Whether a request has only run out of time while it waited for a connection of this process.
   *
   * @param tookMs the time until its error, in monotonic ms
   */
  wasOnlyQueued(error: unknown, sentAt: number, tookMs: number, monoNow: number): boolean {
    return isUnsent(error) && tookMs >= SILENCE_MS && !this.#isOverdue(sentAt, this.#clock.read(monoNow));
  }

  close(): void {
    this.#clock.stop();
  }

  /** While the backend still answers older requests, this one may only be queued behind them for a connection. */
  #isOverdue(sentAt: number, now: number): boolean {
    const isOld = sentAt <= now - SILENCE_MS;
    return isOld && !this.#replies.hasReplyToRequestSentBy(sentAt, now);
  }

  #isBackendSilent(now: number): boolean {
    return this.#silentSince <= now - SILENCE_MS;
  }
}
