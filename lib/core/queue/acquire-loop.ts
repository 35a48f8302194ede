import { randomUUID } from 'node:crypto';
import { type Busy, type Hold, isBusy } from '../contract/backend.js';
import type { LockerContext } from '../lease/context.js';
import { OPERATION_TIMEOUT_MS } from '../contract/deadline.js';
import { LockBackendError } from '../contract/errors.js';
import { type ConfirmedGrant, hasHalfLeft, isProvisional, getHoldLengthMs } from '../lease/grant.js';
import { HoldMonitor, type ClockReading } from '../lease/hold-monitor.js';
import { LazyAbort } from '../util/lazy-abort.js';
import { KeyQueueRequest } from '../backend/key-queue-request.js';
import { POLL_MS } from '../backend/wait-strategy.js';
import type { Settings } from '../contract/options.js';
import type { Waiter, WaiterList } from '../lease/waiter-list.js';
import { jittered } from '../util/retry.js';

/** Pause before a store that failed is asked again. */
const RETRY_MS = 50;

/** What a contention tells its line. It ends with one call of `contended` or `failed`. */
export interface AcquireLoopListener {
  /** Somebody else has the key. */
  onBusy(): void;
  /** @param kept the hold, or `undefined` if all callers have left */
  onLoopEnded(kept: HoldMonitor | undefined): void;
  /** The store stayed unreachable. What it may have granted is taken back. */
  onLoopFailed(error: unknown): void;
  /** Reports the failure of work that no caller waits for. */
  reportFailure(work: Promise<unknown>): void;
}

interface Attempt extends ClockReading {
  readonly settings: Settings;
  /** Whether the grant of the attempt before it came too late. */
  readonly wasLate: boolean;
}

/**
 * One line's way to a hold. It contends for the whole line, so that an impatient caller does not send its process to
 * the tail of the store's queue, and goes on until it is granted or the line is empty.
 */
export class AcquireLoop<Granted> {
  /** One owner for all tries until a grant is given back: a try whose answer was lost is repeated, not doubled. */
  #owner: string;
  #cancelled = new LazyAbort();
  #wake: (() => void) | undefined;
  #failingSince: number | undefined;
  /** Whether the store may still tell others that somebody waits here. */
  #isAnnounced: boolean;
  /** Whether the owner may have a place in the store's queue. */
  #hasPlace: boolean;
  /** The last request, if there was one. */
  #request: KeyQueueRequest | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    private readonly waiters: WaiterList<Granted>,
    private readonly listener: AcquireLoopListener,
    private readonly since: number,
    /** Who may have a place in the queue already. */
    placed?: string,
  ) {
    this.#owner = placed ?? randomUUID();
    this.#isAnnounced = this.#hasPlace = placed !== undefined;
  }

  /** By a store that queues: from now on it is silent until the grant. */
  onQueued(): void {
    this.waiters.recordReply(this.context.clock.mono());
    this.listener.onBusy();
  }

  /** Looks again now: the head of the line changed, or the line is empty. */
  wake(): void {
    if (!this.waiters.head) this.#cancelled.abort();
    this.#wake?.();
  }

  /** Makes the next attempt, or ends if nobody waits any more. */
  attempt(now: number, wasLate = false): void {
    const { head } = this.waiters;
    if (!head) {
      // The outcome of the last attempt may be unknown.
      if (this.#failingSince !== undefined || this.#isAnnounced) this.#abandon();
      this.listener.onLoopEnded(undefined);
      return;
    }
    const { clock, client: store } = this.context;
    this.waiters.recordRequest(now);
    const attempt: Attempt = { mono: now, wall: clock.wall(), settings: head.settings, wasLate };
    store.acquire((this.#request = this.#requestFor(head)), {
      resolve: (answer) => {
        let kept: HoldMonitor | undefined;
        try {
          kept = this.#answered(answer, attempt);
        } catch (error) {
          // A store of the user may answer with anything.
          this.#fail(error);
        }
        if (kept) this.listener.onLoopEnded(kept);
      },
      reject: (error) => this.#bear(error, now),
    });
  }

  /** @returns the hold, if the answer is one that can be used. Otherwise the contention goes on */
  #answered(answer: Hold | Busy, attempt: Attempt): HoldMonitor | undefined {
    const now = this.context.clock.mono();
    if (isBusy(answer)) {
      this.waiters.recordReply(now);
      this.#failingSince = undefined;
      this.#missed(answer, attempt.mono);
    } else if (isProvisional(answer, attempt.settings.leaseMs)) {
      this.#confirm(answer, attempt).catch((error: unknown) => this.#bear(error, attempt.mono));
    } else {
      return this.#accept({ hold: answer, deadline: answer.deadline }, attempt, now);
    }
    return undefined;
  }

  /** No work starts on a provisional grant: if its holder blocked the event loop, the grant would expire long before the lease. */
  async #confirm(hold: Hold, attempt: Attempt): Promise<void> {
    const { clock, client: store } = this.context;
    const deadline = await store.confirm(this.storeKey, hold, attempt.settings.leaseMs, hold.renewal);
    const kept = this.#accept({ hold, deadline: deadline === false ? -Infinity : deadline }, attempt, clock.mono());
    if (kept) this.listener.onLoopEnded(kept);
  }

  /** @returns `undefined` if too little of the lease is left. The grant is then released, and the contention continues */
  #accept(grant: ConfirmedGrant, attempt: Attempt, now: number): HoldMonitor | undefined {
    const { clock, client: store } = this.context;
    const { hold, deadline } = grant;
    this.waiters.recordReply(now);
    if (hasHalfLeft(deadline, getHoldLengthMs(hold, attempt.settings.leaseMs), now) && !hold.isLost) {
      return new HoldMonitor(grant, this.storeKey, attempt.settings, attempt, now, store, clock);
    }
    this.#tryAgain(hold, attempt).catch((error: unknown) => this.#bear(error, attempt.mono));
    return undefined;
  }

  #missed(answer: Busy | LockBackendError, triedAt: number): void {
    this.waiters.rejectExpired(triedAt, answer);
    if (isBusy(answer)) this.listener.onBusy();
    const next = (): void => this.attempt(this.context.clock.mono());
    const skipsPause = isBusy(answer) && this.#request && this.context.waitStrategy.skipsDelay(this.#request);
    if (this.waiters.head && !skipsPause)
      void this.#pause(this.#pauseMs(answer, this.waiters.head), isBusy(answer)).then(next);
    else next();
  }

  /** A caller that does not wait gets a second attempt after a late grant: the first one may have waited for a connection. */
  async #tryAgain(late: Hold, { mono: triedAt, wasLate }: Attempt): Promise<void> {
    const error = await this.#returned(late);
    const now = this.context.clock.mono();
    const mayRetry = !wasLate && now - triedAt < OPERATION_TIMEOUT_MS / 2;
    // A caller that waits tries again anyway.
    if (!mayRetry || !this.waiters.head?.triesOnce) throw error;
    this.attempt(now, true);
  }

  /** Goes on after an error, if another attempt makes sense. */
  #bear(error: unknown, triedAt: number): void {
    const { clock, waitStrategy } = this.context;
    this.#failingSince ??= waitStrategy.failingSince(triedAt, clock.mono());
    const mayRetry = error instanceof LockBackendError && error.transient;
    if (mayRetry && clock.mono() - this.#failingSince < OPERATION_TIMEOUT_MS) this.#missed(error, triedAt);
    else this.#fail(error);
  }

  #fail(error: unknown): void {
    this.#abandon();
    this.listener.onLoopFailed(error);
  }

  async #returned(hold: Hold): Promise<LockBackendError> {
    const { client: store, backend } = this.context;
    const owner = this.#owner;
    // A release can still be under way when its repetition has been answered: it must not find a grant that came later.
    this.#owner = randomUUID();
    try {
      await store.release(this.storeKey, hold, { used: 0 });
    } catch (error) {
      this.#abandon(owner);
      throw error;
    }
    const message = 'The lock store answers too slowly for this lease. Give a longer `lease`, or check the store.';
    const where = { key: this.storeKey, backend: backend.name };
    return new LockBackendError(message, { ...where, outcome: 'not-applied', transient: true });
  }

  #requestFor(head: Waiter<Granted>): KeyQueueRequest {
    const { leaseMs, turns, mode, permits } = head.settings;
    const { maxTurns } = this.context.client.backend;
    // Everybody had left, and before the store had answered somebody new came.
    if (this.#cancelled.aborted) this.#cancelled = new LazyAbort();
    const keepsPlace = this.context.waitStrategy.keepsQueueEntry(leaseMs);
    if (this.#hasPlace && !keepsPlace) this.#leavePlace();
    const carried = Math.min(turns, maxTurns);
    const mayWait = !head.triesOnce;
    const joinsQueue = keepsPlace && mayWait && mode === 'exclusive';
    if (joinsQueue) this.#isAnnounced = this.#hasPlace = true;
    const most = permits === Infinity ? undefined : permits;
    return new KeyQueueRequest(
      this.storeKey,
      this.#owner,
      leaseMs,
      carried,
      mode,
      most,
      mayWait,
      joinsQueue,
      this.since,
      this.#cancelled,
      this,
    );
  }

  /** The pause ends no later than the holder's lease, or the wait timeout of the first caller, who gets a last attempt. */
  #pauseMs(answer: Busy | LockBackendError, head: Waiter<Granted>): number {
    const { clock, waitStrategy } = this.context;
    const untilLastTry = head.deadline - clock.mono();
    const delayMs = isBusy(answer)
      ? Math.min(jittered(waitStrategy.pollMs(head.settings.leaseMs)), (answer.remainingMs ?? Infinity) + 1)
      : jittered(RETRY_MS);
    return Math.max(1, Math.min(untilLastTry, delayMs));
  }

  #pause(ms: number, hinted: boolean): Promise<void> {
    const { clock } = this.context;
    return new Promise((resolve) => {
      const round = new AbortController();
      const wake = (): void => {
        if (round.signal.aborted) return;
        timer.cancel();
        // Without a reason Node makes an error with a stack, which delays every hand-off.
        round.abort('The pause is over.');
        // Of this round: one that is long over must not disarm the next.
        if (this.#wake === wake) this.#wake = undefined;
        resolve();
      };
      const poll = (): void => {
        if (round.signal.aborted) return;
        timer.cancel();
        timer = clock.at(clock.mono() + Math.min(ms, jittered(POLL_MS)), wake);
      };
      let timer = clock.at(clock.mono() + ms, wake);
      this.#wake = wake;
      if (hinted) this.#hint(round.signal).then(wake, poll);
    });
  }

  /** Resolves when the key may be free. Rejects if the backend cannot notify, and the pause then falls back to polling. */
  async #hint(signal: AbortSignal): Promise<void> {
    const { client: store, waitStrategy } = this.context;
    const keepsPlace = this.#request !== undefined && waitStrategy.keepsQueueEntry(this.#request.leaseMs);
    // A place stays when this signal aborts, because the next attempt may be under way.
    this.#isAnnounced = keepsPlace;
    this.#hasPlace = keepsPlace && this.#request?.mode === 'exclusive';
    await store.waitForRelease(this.storeKey, signal, this.since, keepsPlace ? this.#request : this.#request?.access);
    // If the signal aborts, `freed` tells the store itself that nobody waits any more.
    if (!signal.aborted) this.#isAnnounced = true;
  }

  /** The caller that had the place has left, and the store does not queue the lease of the next one. */
  #leavePlace(): void {
    this.listener.reportFailure(this.context.client.cancelQueueEntry(this.storeKey, this.#owner));
    this.#owner = randomUUID();
    this.#hasPlace = false;
  }

  #abandon(owner = this.#owner): void {
    const request = this.#request;
    if (request)
      this.listener.reportFailure(this.context.client.abandon(this.storeKey, owner, request.leaseMs, request));
  }
}
