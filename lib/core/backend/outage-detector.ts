/*
 * Decides what the end of a wait means while a request for its key has no reply. It is an outage if:
 *
 * - the latest request for the key has failed;
 * - the request has been unanswered for `SILENCE_MS`. That time restarts whenever the backend answers an older request,
 *   because the request may then only be waiting for a connection of this process;
 * - or the backend has answered no request at all for `SILENCE_MS`, and the caller has not seen the key held. A short
 *   wait on a new key could not notice an outage otherwise.
 *
 * In every other case the backend is only slower than the wait, and the call has timed out. It makes no difference
 * which call sent a request. Only requests that acquire or release a key count, because a backend whose lock table is
 * blocked may still answer others. Time in which this process is blocked does not count.
 *
 * As a result:
 *
 * - In the first `SILENCE_MS` of an outage, a call can count as busy. A broker's event whose lock request got no reply
 *   is therefore never skipped, but fails with LockTimeoutError.
 * - A call in the backend's own queue, as on ZooKeeper, counts as busy until the driver reports the outage.
 * - After an outage, a call whose `wait` is shorter than a round trip counts as unavailable until the first reply
 *   arrives.
 */

import { LockBackendError } from '../contract/errors.js';
import { ResponsiveClock } from '../time/responsive-clock.js';
import type { TimerQueue } from '../time/timer-queue.js';

const SILENCE_MS = 500;
/** Replies are recorded in groups of this length, so that a busy process keeps only a few records. */
const REPLY_GROUP_MS = 50;
/** How long a failure is remembered for later calls on its key, and for how many keys. */
const FAILURE_TTL_MS = 10_000;
const MAX_FAILURES = 1_000;

interface ReplyGroup {
  readonly firstAt: number;
  lastAt: number;
  /** When the oldest of the answered requests was sent. */
  oldestSentAt: number;
}

/** Whether a request was never sent, or was turned away without any effect. */
export function isUnsent(error: unknown): boolean {
  return error instanceof LockBackendError && error.transient && error.outcome === 'not-applied';
}

/** Follows the requests of one Locker. Each `now` is a monotonic time, and all other times are on a ResponsiveClock. */
export class OutageDetector {
  readonly #clock: ResponsiveClock;
  /** When the first request since the latest reply was sent, or `Infinity` if there is none. */
  #silentSince = Infinity;
  /** The replies of about the last `SILENCE_MS`, newest first. */
  readonly #replies: ReplyGroup[] = [];
  /** By key, oldest first. */
  readonly #failures = new Map<string, { readonly error: unknown; readonly at: number }>();

  constructor(clock: TimerQueue) {
    this.#clock = new ResponsiveClock(clock);
  }

  /** @returns the `sentAt` of the request */
  onRequest(now: number): number {
    const sentAt = this.#clock.start(now, SILENCE_MS);
    this.#silentSince = Math.min(this.#silentSince, sentAt);
    return sentAt;
  }

  onReply(key: string, sentAt: number, now: number): void {
    const at = this.#clock.start(now, SILENCE_MS);
    this.#silentSince = Infinity;
    if (this.#failures.size > 0) this.#forgetFailures(key, at);
    const group = this.#replies[0];

    if (group && at - group.firstAt < REPLY_GROUP_MS) {
      group.lastAt = at;
      group.oldestSentAt = Math.min(group.oldestSentAt, sentAt);
    } else {
      this.#replies.unshift({ firstAt: at, lastAt: at, oldestSentAt: sentAt });
      this.#replies.splice(SILENCE_MS / REPLY_GROUP_MS + 1);
    }
  }

  onFailure(key: string, error: unknown, now: number): void {
    const at = this.#clock.read(now);
    this.#forgetFailures(key, at);
    this.#failures.set(key, { error, at });
  }

  /**
   * @param sentAt when the oldest unanswered request for the key was sent
   * @param wasSeenHeld whether the caller has learned during its wait that the key was held
   * @returns `undefined` if there is no outage. `cause` is the error of a failed request
   */
  findOutage(key: string, sentAt: number, wasSeenHeld: boolean, now: number): { cause?: unknown } | undefined {
    const at = this.#clock.read(now);
    const failure = this.#failures.get(key);
    if (failure && at - failure.at < FAILURE_TTL_MS) return { cause: failure.error };
    const isSilent = this.#silentSince <= at - SILENCE_MS && !wasSeenHeld;
    return isSilent || this.#isOverdue(sentAt, at) ? {} : undefined;
  }

  /**
   * Whether a request has only run out of time while it waited for a connection of this process.
   *
   * @param tookMs the time until its error, in monotonic ms
   */
  wasOnlyQueued(error: unknown, sentAt: number, tookMs: number, now: number): boolean {
    return isUnsent(error) && tookMs >= SILENCE_MS && !this.#isOverdue(sentAt, this.#clock.read(now));
  }

  close(): void {
    this.#clock.stop();
  }

  #isOverdue(sentAt: number, at: number): boolean {
    const since = at - SILENCE_MS;
    const isQueued = this.#replies.some(({ lastAt, oldestSentAt }) => lastAt > since && oldestSentAt <= sentAt);
    return sentAt <= since && !isQueued;
  }

  /** Forgets the failure of `key`, and those that are too old or too many. */
  #forgetFailures(key: string, at: number): void {
    this.#failures.delete(key);

    for (const [oldestKey, failure] of this.#failures) {
      if (at - failure.at < FAILURE_TTL_MS && this.#failures.size < MAX_FAILURES) return;
      this.#failures.delete(oldestKey);
    }
  }
}
