import type { AcquireRequest, Busy, Hold } from '../../core/contract/backend.js';
import { systemClock } from '../../core/time/clock.js';
import type { KeyNames } from './protocol/key-names.js';
import type { AcquireReply, AcquireArgs, BusyReply } from './protocol/lock.operations.js';
import { MAX_WAITER_TTL_MS } from './lua/lock.script.js';
import type { GuardedGrants } from './recovery/guarded-grants.js';
import { RedisHold } from './redis.hold.js';
import type { WakeChannel } from './wake-channel.js';

/**
 * The range of poll intervals for the first waiter while another lock library holds the key. That library sends no
 * notification when it releases the key.
 */
const FOREIGN_LOCK_POLL_MS = [50, 250] as const;
/** The range of poll intervals while this process is not subscribed to wake-up notifications. */
const UNSUBSCRIBED_POLL_MS = [50, 100] as const;
/** Polls are aligned to multiples of this interval, so that the polls for many keys share a batch. */
const POLL_ALIGNMENT_MS = 20;

/**
 * This process's entry in the Redis queue of one key. The waiter polls after a third of the entry's TTL, which keeps
 * the entry alive, or when the current holder's lease expires. Usually a wake-up notification triggers a poll earlier.
 *
 * A notification is only a hint. The grant, its token and its deadline always come from the reply to a poll. If a
 * release has already handed the key to this waiter for a short time, the poll extends that grant to the full lease.
 */
export class RedisWaiter {
  readonly result: Promise<Hold | Busy>;
  #resolve!: (reply: Hold | Busy | Promise<Hold | Busy>) => void;
  #reject!: (error: unknown) => void;
  readonly #ttlMs: number;
  #isQueued = false;
  #removeAbortListener: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isPolling = false;
  /** Set if a poll is requested while another is in flight. The reply to the earlier poll may be out of date. */
  #needsAnotherPoll = false;
  #isLeaving = false;
  #isSettled = false;

  constructor(
    private readonly names: KeyNames,
    private readonly request: AcquireRequest,
    private readonly args: AcquireArgs,
    private readonly grants: GuardedGrants,
    /** Without a channel, the waiter only polls. */
    private readonly channel: WakeChannel | undefined,
    private readonly onSettled: () => void,
  ) {
    this.#ttlMs = Math.min(request.leaseMs, MAX_WAITER_TTL_MS);
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.poll();
  }

  /** Tries to acquire the key, and refreshes the queue entry if it is busy. Safe to call at any time. */
  poll(): void {
    if (this.#isSettled) return;

    if (this.#isPolling) {
      this.#needsAnotherPoll = true;
      return;
    }

    clearTimeout(this.#timer);
    this.#isPolling = true;
    this.#needsAnotherPoll = false;
    this.channel?.verify(systemClock.mono());
    this.grants.acquireWithCallbacks(
      this.names,
      this.args,
      this.#ttlMs,
      (reply) => this.#handleReply(reply),
      (error) => this.fail(error),
    );
  }

  /**
   * Schedules the next poll. The delay is capped at a third of the queue entry's TTL, even if a notification requests a
   * longer one. Otherwise the entry could expire.
   */
  schedulePoll(delayMs: number): void {
    if (this.#isSettled) return;

    if (delayMs <= 0) {
      this.poll();
      return;
    }

    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.poll(), Math.min(delayMs, this.#ttlMs / 3)).unref();
  }

  fail(error: unknown): void {
    if (this.#isSettled) return;
    this.#finish();
    this.#reject(error);
  }

  #handleReply(reply: AcquireReply): void {
    if (this.#isSettled) return;
    this.#isPolling = false;

    if (this.#isLeaving) {
      this.#leave();
    } else if (reply.granted) {
      this.#finish();
      this.#resolve(new RedisHold(this.names, reply, this.request.leaseMs, this.grants));
    } else {
      if (!this.#isQueued) this.#onQueued();
      this.schedulePoll(this.#needsAnotherPoll ? 0 : this.#getPollDelayMs(reply));
    }
  }

  #onQueued(): void {
    this.#isQueued = true;
    this.request.onQueued?.();
    const { signal } = this.request;
    this.#removeAbortListener = () => signal.removeEventListener('abort', leave);
    const leave = (): void => this.#leave();
    signal.addEventListener('abort', leave);
    if (signal.aborted) leave();
  }

  #getPollDelayMs({ remainingMs, isHeadBehindForeignLock }: BusyReply): number {
    const untilExpiryMs = remainingMs < 0 ? Infinity : remainingMs + 1;
    if (isHeadBehindForeignLock) return Math.min(untilExpiryMs, randomBetween(...FOREIGN_LOCK_POLL_MS));
    if (!this.channel?.isSubscribed) return Math.min(untilExpiryMs, randomBetween(...UNSUBSCRIBED_POLL_MS));
    const now = systemClock.mono();
    const due = now + this.#ttlMs / 3;
    return Math.min(untilExpiryMs, Math.max(1, due - (due % POLL_ALIGNMENT_MS) - now));
  }

  /**
   * Leaves the queue. If a poll is in flight, waits for its reply first, because the poll may have acquired the key.
   */
  #leave(): void {
    this.#isLeaving = true;
    if (this.#isSettled || this.#isPolling) return;
    this.#finish();
    this.#resolve(this.grants.operations.leave(this.names, this.args.owner).then(() => ({ busy: true })));
  }

  #finish(): void {
    this.#isSettled = true;
    clearTimeout(this.#timer);
    this.#removeAbortListener?.();
    this.onSettled();
  }
}

function randomBetween(min: number, max: number): number {
  return min + Math.random() * (max - min);
}
