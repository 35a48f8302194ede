import type { AcquireRequest, Busy, Hold } from '../../core/contract/backend.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import { systemClock } from '../../core/util/clock.js';
import type { KeyNames } from './protocol/key-names.js';
import type { AcquireReply, AcquireArgs, LockOperations, BusyReply } from './protocol/lock.operations.js';
import { MAX_WAITER_TTL_MS } from './lua/lock.script.js';
import { RedisHold } from './redis.hold.js';
import type { WakeChannel } from './wake-channel.js';

/** A client that is not ours wakes nobody: the head looks so often. */
const FOREIGN_MS = [50, 250] as const;
/** Where grants cannot be announced. */
const UNHEARD_MS = [50, 100] as const;
/** Looks of many keys fall on the same moments, and travel together. */
const GRID_MS = 20;

/**
 * This process's entry in the queue of one key. It polls every third of its waiter lease, which keeps the entry alive, and when the
 * current lease ends. Usually a message wakes it earlier. A message is only a hint: the grant, its token and its deadline always come
 * from the reply to a poll, which also extends a provisional grant to the full lease.
 */
export class RedisWaiter {
  readonly result: Promise<Hold | Busy>;
  #settle!: (answer: Hold | Busy | Promise<Hold | Busy>) => void;
  #fail!: (error: unknown) => void;
  readonly #aliveMs: number;
  #isQueued = false;
  #stopHeeding: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isLooking = false;
  /** Wanted while a look was under way, whose answer may be older than what happened since. */
  #looksAgain = false;
  #isLeaving = false;
  #isSettled = false;

  constructor(
    private readonly names: KeyNames,
    private readonly request: AcquireRequest,
    private readonly claim: AcquireArgs,
    private readonly operations: LockOperations,
    private readonly channel: WakeChannel,
    private readonly onSettled: () => void,
  ) {
    this.#aliveMs = Math.min(request.leaseMs, MAX_WAITER_TTL_MS);
    this.result = new Promise((resolve, reject) => {
      this.#settle = resolve;
      this.#fail = reject;
    });
    this.poll();
  }

  /** Asks for the key, and says that somebody still waits; idempotent. */
  poll(): void {
    if (this.#isSettled) return;
    if (this.#isLooking) {
      this.#looksAgain = true;
      return;
    }
    clearTimeout(this.#timer);
    this.#isLooking = true;
    this.#looksAgain = false;
    this.channel.verify(systemClock.mono());
    this.operations
      .acquire(this.names, this.claim, this.#aliveMs)
      .then((answer) => this.#answered(answer))
      .catch((error: unknown) => this.fail(error));
  }

  /** Also when the look was asked for: who does not look in time is taken for dead. */
  schedulePoll(ms: number): void {
    if (this.#isSettled) return;
    if (ms <= 0) {
      this.poll();
      return;
    }
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.poll(), Math.min(ms, this.#aliveMs / 3)).unref();
  }

  fail(error: unknown): void {
    if (this.#isSettled) return;
    this.#end();
    this.#fail(error);
  }

  #answered(answer: AcquireReply): void {
    if (this.#isSettled) return;
    this.#isLooking = false;
    if (this.#isLeaving) {
      this.#leave();
    } else if (answer.granted) {
      const { value, permits, sentAt: sent } = answer;
      const deadline = deadlineOf(sent, this.request.leaseMs);
      this.#end();
      this.#settle(new RedisHold(this.names, this.operations, { value, deadline, permits }));
    } else {
      if (!this.#isQueued) this.#queued();
      this.schedulePoll(this.#looksAgain ? 0 : this.#pauseMs(answer));
    }
  }

  #queued(): void {
    this.#isQueued = true;
    this.request.onQueued?.();
    const { signal } = this.request;
    this.#stopHeeding = () => signal.removeEventListener('abort', leave);
    const leave = (): void => this.#leave();
    signal.addEventListener('abort', leave);
    if (signal.aborted) leave();
  }

  #pauseMs({ remainingMs, isHeadBehindForeignLock: isHeadBehindForeigner }: BusyReply): number {
    const untilEnd = remainingMs < 0 ? Infinity : remainingMs + 1;
    if (isHeadBehindForeigner) return Math.min(untilEnd, between(...FOREIGN_MS));
    if (!this.channel.isSubscribed) return Math.min(untilEnd, between(...UNHEARD_MS));
    const now = systemClock.mono();
    const due = now + this.#aliveMs / 3;
    return Math.min(untilEnd, Math.max(1, due - (due % GRID_MS) - now));
  }

  /** The answer of a look under way comes first: it may be a grant. */
  #leave(): void {
    this.#isLeaving = true;
    if (this.#isSettled || this.#isLooking) return;
    this.#end();
    this.#settle(this.operations.leave(this.names, this.claim.owner).then(() => ({ busy: true })));
  }

  #end(): void {
    this.#isSettled = true;
    clearTimeout(this.#timer);
    this.#stopHeeding?.();
    this.onSettled();
  }
}

function between(least: number, most: number): number {
  return least + Math.random() * (most - least);
}
