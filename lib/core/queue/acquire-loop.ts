import { randomUUID } from 'node:crypto';
import { type Busy, type Hold, isBusy } from '../contract/backend.js';
import type { LockerContext } from '../lease/context.js';
import { LockBackendError } from '../contract/errors.js';
import { type ConfirmedGrant, hasHalfLeft, isProvisional, getHoldLengthMs } from '../lease/grant.js';
import { HoldMonitor, type ClockReading } from '../lease/hold-monitor.js';
import { LazyAbort } from '../util/lazy-abort.js';
import { KeyQueueRequest } from '../backend/key-queue-request.js';
import { isUnsent } from '../backend/outage-detector.js';
import { MAX_REPEATS } from '../backend/request-clock.js';
import { POLL_MS } from '../backend/wait-strategy.js';
import type { Settings } from '../contract/options.js';
import { TIMEOUT_SHARES } from '../contract/timeout-shares.js';
import type { Waiter, WaiterList } from '../lease/waiter-list.js';
import { jittered } from '../time/retry.js';
import { FirstRequest } from './first-request.js';

/** The delay before a retry after a transient backend error. */
const RETRY_DELAY_MS = 50;

/** Receives the events of an AcquireLoop. The loop ends with exactly one call to `onLoopEnded` or `onLoopFailed`. */
export interface AcquireLoopListener {
  /** The backend has replied that the key is busy, or has queued the request. */
  onBusy(): void;
  /** @param monitor the acquired hold, or `undefined` if all waiters have left */
  onLoopEnded(monitor: HoldMonitor | undefined): void;
  /**
   * An error was permanent or outlasted the retry period. The loop abandons any grant that the backend may have made.
   */
  onLoopFailed(error: unknown): void;
  /** Reports the failure of background work that no caller awaits. */
  reportFailure(work: Promise<unknown>): void;
}

interface Attempt extends ClockReading {
  readonly settings: Settings;
  /** Whether the previous attempt's grant arrived too late to be used. */
  readonly wasLate: boolean;
}

/**
 * Acquires one hold from the backend on behalf of a whole local queue. The loop belongs to the queue and not to one
 * caller, so a caller that times out does not cost the process its position in the backend's queue.
 *
 * Each attempt uses the settings of the first waiter, and has one of three outcomes:
 * - Granted: a provisional grant is first renewed to the full lease. The loop ends if at least half of the lease
 *   remains. Otherwise it releases the grant and treats that as a transient error.
 * - Busy: waiters past their deadline are rejected. The next attempt follows a wake-up notification or the polling
 *   interval.
 * - Error: transient errors are retried for `operationTimeout`. After that, or after any other error, the loop
 *   fails. A request that only waited for a connection of this process is repeated for as long as callers wait.
 *   Time in which this process is blocked does not count, and neither does an attempt that fails after such a block.
 *
 * Invariants:
 * - The loop waits for one request at a time.
 * - Only the first request waits for admission, because a later one may have a grant or a queue entry that expires.
 * - A waiter with `wait: 0` never waits for a request that blocks, or for a delay that began for another waiter.
 * - Retries reuse the owner ID, so a request whose reply was lost cannot create a second grant. The ID changes only
 *   when its grant is released or its queue entry is cancelled.
 * - A loop that ends without a hold abandons any grant, queue entry or wait marker that it may have left in the
 *   backend. If none of its requests had an effect, it sends nothing, or an overloaded backend could never recover.
 */
export class AcquireLoop<Granted> {
  #owner: string;
  #cancellation = new LazyAbort();
  #endDelay: (() => void) | undefined;
  #failingSince: number | undefined;
  /** Whether the backend may still have a wait marker or queue entry for this loop. */
  #isRegisteredAsWaiter: boolean;
  /** Whether the owner may have an entry in the backend's queue. */
  #hasQueueEntry: boolean;
  /** Whether the backend has replied to any request, or may have queued the owner in advance. */
  #hasReachedBackend: boolean;
  /** The number of failed requests that may have had an effect. */
  #uncertainCount = 0;
  /** The most recent request, if any. */
  #request: KeyQueueRequest | undefined;
  #isAwaitingReply = false;
  /** The RequestClock's blocked time when the most recent attempt began. */
  #blockedAtAttemptMs = 0;
  #repeatsAfterBlock = 0;
  /** Set on a backend with admission. */
  #firstRequest: FirstRequest<Granted> | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    private readonly waiters: WaiterList<Granted>,
    private readonly listener: AcquireLoopListener,
    private readonly since: number,
    /** An owner ID that the previous release may already have added to the backend's queue. */
    queuedOwner?: string,
  ) {
    this.#owner = queuedOwner ?? randomUUID();
    this.#hasReachedBackend = this.#isRegisteredAsWaiter = this.#hasQueueEntry = queuedOwner !== undefined;
  }

  /** Whether the backend has not replied to the most recent request, not even by queueing it. */
  get isAwaitingReply(): boolean {
    return this.#isAwaitingReply;
  }

  /** Called when a blocking backend has queued the request. The backend then sends nothing more until the grant. */
  onQueued(): void {
    this.#recordReply(this.context.clock.mono());
    // The backend works again. If this request fails too, the field is set again, so the loop still abandons it.
    this.#failingSince = undefined;
    this.listener.onBusy();
  }

  /** Called when the backend replies, but other requests get in the way. The key need not be busy. */
  onContended(): void {
    this.#recordReply(this.context.clock.mono());
  }

  /**
   * Ends the current delay because the waiters or their deadlines have changed. Cancels the request if no waiter is
   * left, or if the request may block and the first waiter has `wait: 0`.
   */
  wake(): void {
    const { head } = this.waiters;
    if (!head) this.#firstRequest?.cancelWait();
    if (!head || (head.triesOnce && this.#request?.mayWait)) this.#cancellation.abort();
    this.#endDelay?.();
  }

  /** Makes the first attempt as soon as the backend has room for it. */
  attemptWhenAdmitted(now: number): void {
    const { client, clock } = this.context;
    const { head } = this.waiters;
    if (!client.admission || !head) {
      this.attempt(now);
      return;
    }
    this.#firstRequest ??= new FirstRequest(this.context, client.admission, this.storeKey, this.waiters);
    if (this.#firstRequest.tryAdmit(head.call)) {
      this.attempt(now);
      return;
    }
    this.#firstRequest.waitForAdmission(head.call).then(
      // If all waiters have left, a new one may have arrived since.
      (isAdmitted) => (isAdmitted ? this.attempt(clock.mono()) : this.attemptWhenAdmitted(clock.mono())),
      (error: unknown) => this.#fail(error),
    );
  }

  /** Makes the next attempt, or ends the loop if no waiter is left. */
  attempt(now: number, wasLate = false): void {
    const { head } = this.waiters;
    if (!head) {
      this.#firstRequest?.endWithoutReply();
      // A failed attempt may still have been granted, and a wait marker or queue entry may remain.
      if (this.#failingSince !== undefined || this.#isRegisteredAsWaiter) this.#abandon();
      this.listener.onLoopEnded(undefined);
      return;
    }
    const { clock, client } = this.context;
    this.#isAwaitingReply = true;
    this.waiters.requests.recordRequest(now);
    this.#blockedAtAttemptMs = client.requestClock.watch(now);
    const attempt: Attempt = { mono: now, wall: clock.wall(), settings: head.settings, wasLate };
    client.acquire((this.#request = this.#createRequest(head)), {
      resolve: (reply) => {
        this.#hasReachedBackend = true;
        let monitor: HoldMonitor | undefined;
        try {
          monitor = this.#handleReply(reply, attempt);
        } catch (error) {
          // A custom backend may return a malformed reply.
          this.#fail(error);
        }
        if (monitor) this.listener.onLoopEnded(monitor);
      },
      reject: (error) => this.#handleError(error, now),
      onLateUnsent: () => this.#uncertainCount--,
    });
  }

  /** @returns the hold, if the reply is a grant that can be used immediately. Otherwise the loop continues */
  #handleReply(reply: Hold | Busy, attempt: Attempt): HoldMonitor | undefined {
    const now = this.context.clock.mono();
    if (isBusy(reply)) {
      this.#recordReply(now);
      this.#failingSince = undefined;
      this.#scheduleRetry(reply, attempt.mono);
    } else if (isProvisional(reply, attempt.settings.leaseMs)) {
      this.#confirm(reply, attempt).catch((error: unknown) => this.#handleError(error, attempt.mono));
    } else {
      return this.#accept({ hold: reply, deadline: reply.deadline }, attempt, now);
    }
    return undefined;
  }

  /**
   * Renews a provisional grant before any callback starts. If a callback blocked the event loop, the short grant would
   * expire long before the requested lease.
   */
  async #confirm(hold: Hold, attempt: Attempt): Promise<void> {
    const { clock, client } = this.context;
    const deadline = await client.confirm(this.storeKey, hold, attempt.settings.leaseMs, hold.renewal);
    const monitor = this.#accept({ hold, deadline: deadline === false ? -Infinity : deadline }, attempt, clock.mono());
    if (monitor) this.listener.onLoopEnded(monitor);
  }

  /**
   * @returns `undefined` if the hold is lost or less than half of the lease remains. The grant is then released, and
   * the loop continues
   */
  #accept(grant: ConfirmedGrant, attempt: Attempt, now: number): HoldMonitor | undefined {
    const { clock, client } = this.context;
    const { hold, deadline } = grant;
    this.#recordReply(now);
    if (hasHalfLeft(deadline, getHoldLengthMs(hold, attempt.settings.leaseMs), now) && !hold.isLost) {
      return new HoldMonitor(grant, this.storeKey, attempt.settings, attempt, now, client, clock);
    }
    this.#handleLateGrant(hold, attempt).catch((error: unknown) => this.#handleError(error, attempt.mono));
    return undefined;
  }

  #recordReply(now: number): void {
    this.#firstRequest?.endWithReply();
    this.#isAwaitingReply = false;
    this.#hasReachedBackend = true;
    this.waiters.requests.recordReply(now);
  }

  #scheduleRetry(reply: Busy | LockBackendError, triedAt: number): void {
    this.waiters.rejectExpired(triedAt, reply);
    if (isBusy(reply)) this.listener.onBusy();
    const next = (): void => this.attempt(this.context.clock.mono());
    const skipsDelay = isBusy(reply) && this.#request && this.context.waitStrategy.skipsDelay(this.#request);
    if (this.waiters.head && !skipsDelay)
      void this.#delay(this.#getDelayMs(reply, this.waiters.head), isBusy(reply)).then(next);
    else next();
  }

  /**
   * Releases a grant that arrived too late. A caller with `wait: 0` gets one more attempt, because the first may have
   * spent its time waiting for a connection.
   */
  async #handleLateGrant(lateHold: Hold, { mono: triedAt, wasLate }: Attempt): Promise<void> {
    const error = await this.#releaseLateGrant(lateHold);
    const now = this.context.clock.mono();
    const mayRetry = !wasLate && now - triedAt < TIMEOUT_SHARES.lateGrantRetry * this.context.client.timeoutMs;
    // The error is transient, so a caller that is willing to wait gets the normal retries.
    if (!mayRetry || !this.waiters.head?.triesOnce) throw error;
    this.attempt(now, true);
  }

  /** Retries after a transient error within the retry period. Otherwise fails the loop. */
  #handleError(error: unknown, triedAt: number): void {
    const { client, clock, waitStrategy } = this.context;
    if (!isUnsent(error)) this.#uncertainCount++;
    const now = clock.mono();
    const blockedMs = client.requestClock.getBlockedMs(now);
    // The retry period is measured in monotonic time minus the blocked time.
    const failedAt = now - blockedMs;
    // A caller with `wait: 0` needs an answer, and the key is not known to be busy.
    if (!this.waiters.head?.triesOnce && this.waiters.requests.forgetIfOnlyQueued(error, triedAt)) {
      this.#failingSince = failedAt;
      this.attempt(now);
      return;
    }
    this.#failingSince ??= waitStrategy.failingSince(triedAt - this.#blockedAtAttemptMs, failedAt);
    const isInPeriod = failedAt - this.#failingSince < client.timeoutMs;
    const mayRetry = error instanceof LockBackendError && error.transient && isInPeriod;
    // Drivers time out in real time, so this failure says nothing about the backend.
    const wasBlocked = mayRetry && blockedMs > this.#blockedAtAttemptMs;
    if (wasBlocked && (!this.waiters.head?.triesOnce || this.#repeatsAfterBlock++ < MAX_REPEATS)) {
      this.attempt(now);
      return;
    }
    this.waiters.requests.recordFailure(error);
    if (mayRetry) this.#scheduleRetry(error, triedAt);
    else this.#fail(error);
  }

  #fail(error: unknown): void {
    this.#firstRequest?.endWithoutReply(error);
    this.#abandon();
    this.listener.onLoopFailed(error);
  }

  /** Releases an unusable grant, and returns the error that describes it. */
  async #releaseLateGrant(hold: Hold): Promise<LockBackendError> {
    const { client, backend } = this.context;
    const owner = this.#owner;
    // Switch to a new owner ID. If the release is retried, a delayed copy could otherwise release a later grant.
    this.#owner = randomUUID();
    try {
      await client.release(this.storeKey, hold, { used: 0 });
    } catch (error) {
      this.#abandon(owner);
      throw error;
    }
    const message =
      'The lock backend responded too slowly: less than half of the lease remained when the grant arrived. Increase `lease`, or check the latency of the backend.';
    const errorContext = { key: this.storeKey, backend: backend.name };
    return new LockBackendError(message, { ...errorContext, outcome: 'not-applied', transient: true });
  }

  #createRequest(head: Waiter<Granted>): KeyQueueRequest {
    const { leaseMs, turns, mode, permits } = head.settings;
    const { maxTurns } = this.context.client.backend;
    // The previous request was cancelled, but a waiter still needs an attempt.
    if (this.#cancellation.aborted) this.#cancellation = new LazyAbort();
    const keepsQueueEntry = this.context.waitStrategy.keepsQueueEntry(leaseMs);
    if (this.#hasQueueEntry && !keepsQueueEntry) this.#cancelQueueEntry();
    const requestedTurns = Math.min(turns, maxTurns);
    const mayWait = !head.triesOnce;
    const joinsQueue = keepsQueueEntry && mayWait && mode === 'exclusive';
    if (joinsQueue) this.#isRegisteredAsWaiter = this.#hasQueueEntry = true;
    const permitLimit = permits === Infinity ? undefined : permits;
    return new KeyQueueRequest(
      this.storeKey,
      this.#owner,
      leaseMs,
      requestedTurns,
      mode,
      permitLimit,
      mayWait,
      joinsQueue,
      this.since,
      this.#cancellation,
      this,
    );
  }

  /**
   * Returns the delay before the next attempt. It ends no later than the holder's lease, or the deadline of the first
   * waiter, which then gets a last attempt.
   */
  #getDelayMs(reply: Busy | LockBackendError, head: Waiter<Granted>): number {
    const { clock, waitStrategy } = this.context;
    const untilLastAttemptMs = head.deadline - clock.mono();
    const delayMs = isBusy(reply)
      ? Math.min(jittered(waitStrategy.pollMs(head.settings.leaseMs)), (reply.remainingMs ?? Infinity) + 1)
      : jittered(RETRY_DELAY_MS);
    return Math.max(1, Math.min(untilLastAttemptMs, delayMs));
  }

  /** Resolves after `ms`, or earlier on a call to `wake` or a wake-up notification. */
  #delay(ms: number, listensForRelease: boolean): Promise<void> {
    const { clock } = this.context;
    return new Promise((resolve) => {
      const controller = new AbortController();
      const endDelay = (): void => {
        if (controller.signal.aborted) return;
        timer.cancel();
        // Without a reason, Node creates an error with a stack trace, which slows down every handoff.
        controller.abort('The delay has ended.');
        // Clear only this delay's callback, never that of a later delay.
        if (this.#endDelay === endDelay) this.#endDelay = undefined;
        resolve();
      };
      const fallBackToPolling = (): void => {
        if (controller.signal.aborted) return;
        timer.cancel();
        timer = clock.at(clock.mono() + Math.min(ms, jittered(POLL_MS)), endDelay);
      };
      let timer = clock.at(clock.mono() + ms, endDelay);
      this.#endDelay = endDelay;
      if (listensForRelease) this.#waitForRelease(controller.signal).then(endDelay, fallBackToPolling);
    });
  }

  /**
   * Resolves when the key may be free. Rejects if the backend cannot send notifications, and the delay then falls back
   * to polling.
   */
  async #waitForRelease(signal: AbortSignal): Promise<void> {
    const { client, waitStrategy } = this.context;
    const keepsQueueEntry = this.#request !== undefined && waitStrategy.keepsQueueEntry(this.#request.leaseMs);
    // A queue entry remains after this signal aborts, because the next attempt may already be in flight.
    this.#isRegisteredAsWaiter = keepsQueueEntry;
    this.#hasQueueEntry = keepsQueueEntry && this.#request?.mode === 'exclusive';
    await client.waitForRelease(
      this.storeKey,
      signal,
      this.since,
      keepsQueueEntry ? this.#request : this.#request?.access,
    );
    // If the signal aborted, the backend's `freed` has removed the wait marker. Otherwise the marker may remain.
    if (!signal.aborted) this.#isRegisteredAsWaiter = true;
  }

  /**
   * Cancels the queue entry when its waiter has left and the backend does not queue requests with the next waiter's
   * lease length.
   */
  #cancelQueueEntry(): void {
    this.listener.reportFailure(this.context.client.cancelQueueEntry(this.storeKey, this.#owner));
    this.#owner = randomUUID();
    this.#hasQueueEntry = false;
  }

  #abandon(owner = this.#owner): void {
    const request = this.#request;
    const isNeeded = (): boolean => this.#hasReachedBackend || this.#uncertainCount > 0;
    if (request && isNeeded())
      this.listener.reportFailure(
        this.context.client.abandon(this.storeKey, owner, request.leaseMs, request, isNeeded),
      );
  }
}
