import { setMaxListeners } from 'node:events';
import { type Busy, isBusy } from '../contract/backend.js';
import type { ClockTimer } from '../util/clock.js';
import type { LockerContext } from './context.js';
import {
  type HolderHere,
  LockAbortedError,
  LockBackendError,
  LockBusyError,
  LockQuotaError,
  LockTimeoutError,
} from '../contract/errors.js';
import { Fifo, type FifoEntry } from '../util/fifo.js';
import { getHeldKeys } from '../diagnostics/lock-order.js';
import type { Settings } from '../contract/options.js';

/** How long after a waiter's deadline the reply to its last attempt may still arrive. */
const GRACE_MS = 50;

const BUSY: Busy = { busy: true };

/** One caller that is waiting for a key. */
export class Waiter<Granted> implements FifoEntry<Waiter<Granted>> {
  previous: Waiter<Granted> | undefined = undefined;
  next: Waiter<Granted> | undefined = undefined;
  isWaiting = true;
  readonly promise: Promise<Granted>;
  resolve!: (granted: Granted) => void;
  reject!: (error: unknown) => void;
  removeAbortListener: (() => void) | undefined = undefined;
  /** The monotonic time at which the wait times out. */
  deadline: number;

  constructor(
    /** The key as the caller passed it, without the namespace. */
    readonly key: string,
    readonly settings: Settings,
    readonly since: number,
    /** Whether the caller must release the lease itself, as with `acquire()` and `tryAcquire()`. */
    readonly isManual: boolean,
  ) {
    this.deadline = since + settings.waitMs;
    this.promise = new Promise<Granted>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /**
   * Whether the caller has `wait: 0`. It gets the result of one attempt, limited by the request timeout instead of
   * `deadline`.
   */
  get triesOnce(): boolean {
    return this.settings.waitMs === 0;
  }

  /**
   * Shortens the wait for a shutdown. A caller that has queued outside the Locker is exempt: it is an event that must
   * keep its place in the backend's queue, and its backlog ends the wait. So is an event handler that waits for its
   * publisher, because it finishes the publisher's work.
   */
  capDeadline(until: number): void {
    const { queuedMs, awaitedLease } = this.settings;
    if (queuedMs === undefined && !awaitedLease) this.deadline = Math.min(this.deadline, until);
  }

  /** The monotonic time at which the waiter is rejected even if an attempt is still in flight. */
  get hardDeadline(): number {
    const { trialUntil = Infinity } = this.settings;
    return (this.triesOnce ? trialUntil : this.deadline) + GRACE_MS;
  }
}

/**
 * The callers in this process that are waiting for one key, in FIFO order. Each waiter has its own deadline and abort
 * signal. The list uses one timer for all deadlines, because a timer per waiter would cost more than a local handover.
 */
export class WaiterList<Granted> {
  /** When the oldest request without a reply was sent, or `Infinity` if there is none. */
  #unansweredSince = Infinity;
  #lastReplyAt = -Infinity;
  readonly #waiters = new Fifo<Waiter<Granted>>();
  #timer: ClockTimer | undefined;
  #timerAt = Infinity;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    /** Called after a waiter times out or aborts, so that the acquire loop can stop if the list is empty. */
    private readonly onWaiterLeft: () => void,
    /** Describes the caller in this process that has held the key since the given time, if there is one. */
    private readonly describeLocalHolder: (since: number) => HolderHere | undefined = () => undefined,
  ) {}

  get head(): Waiter<Granted> | undefined {
    return this.#waiters.head;
  }

  toArray(): Waiter<Granted>[] {
    return [...this.#waiters];
  }

  get size(): number {
    return this.#waiters.size;
  }

  /**
   * Adds a waiter. Later failures reject the waiter's promise.
   *
   * @throws LockQuotaError or LockAbortedError, synchronously
   */
  enqueue(key: string, settings: Settings, isManual = false): Waiter<Granted> {
    const { clock, counts, telemetry } = this.context;
    const { signal } = settings;
    const error = this.#getAdmissionError(signal);
    if (error) {
      telemetry.refused(settings, error, clock.mono());
      throw error;
    }
    const waiter = new Waiter<Granted>(key, settings, clock.mono(), isManual);
    waiter.capDeadline(waiter.since + this.context.maxWaitMs);
    if (signal) {
      const onAbort = (): void => {
        // `once` has removed this listener already. Removing it again would search through all the others.
        waiter.removeAbortListener = undefined;
        this.#reject(waiter, new LockAbortedError(this.#errorContext(signal.reason)));
        this.onWaiterLeft();
      };
      // Many waiters may share one signal, such as that of a request or of shutdown. Every listener is removed again,
      // so this is not a leak.
      setMaxListeners(0, signal);
      signal.addEventListener('abort', onAbort, { once: true });
      waiter.removeAbortListener = () => signal.removeEventListener('abort', onAbort);
    }
    this.#waiters.push(waiter);
    counts.waiting++;
    this.#scheduleTimer(waiter.hardDeadline);
    return waiter;
  }

  /** Records that an acquire request was sent to the backend. */
  recordRequest(at: number): void {
    this.#unansweredSince = Math.min(this.#unansweredSince, at);
  }

  /**
   * Records that the backend has replied or has queued the request. A later timeout then means a busy key, not an
   * unreachable backend.
   */
  recordReply(at: number): void {
    this.#unansweredSince = Infinity;
    this.#lastReplyAt = at;
  }

  /** Removes and returns the first waiter. The code that calls this method must settle the waiter's promise. */
  dequeue(): Waiter<Granted> | undefined {
    const waiter = this.#waiters.head;
    if (waiter) this.#remove(waiter);
    return waiter;
  }

  /**
   * Handles an unsuccessful attempt that began at `triedAt`. Waiters whose deadline had passed by then have had their
   * last attempt, and are rejected.
   */
  rejectExpired(triedAt: number, reply: Busy | LockBackendError): void {
    for (const waiter of [...this.#waiters]) {
      if (waiter.deadline > triedAt) continue;
      this.#reject(waiter, isBusy(reply) ? this.createBusyError(waiter.settings, waiter.since, reply) : reply);
    }
  }

  /**
   * Rejects the waiters with `wait: 0` without a request to the backend, because the key is known to be busy.
   *
   * @param includeHead whether to also reject the first waiter, which otherwise gets its own attempt
   */
  rejectTryOnce(includeHead = false): void {
    for (const waiter of [...this.#waiters]) {
      if (waiter.triesOnce && (includeHead || waiter !== this.head))
        this.#reject(waiter, this.createBusyError(waiter.settings, waiter.since, BUSY));
    }
  }

  rejectAll(error: unknown): void {
    for (const waiter of [...this.#waiters]) this.#reject(waiter, error);
  }

  /** Shortens the waiters' deadlines to the monotonic time `until` at the latest. */
  capWaits(until: number): void {
    for (const waiter of this.#waiters) {
      waiter.capDeadline(until);
      this.#scheduleTimer(waiter.hardDeadline);
    }
  }

  createBusyError(settings: Settings, since: number, busy: Busy): LockBusyError | LockTimeoutError {
    return settings.waitMs === 0
      ? new LockBusyError({ ...busy, ...this.#errorContext(undefined) })
      : new LockTimeoutError(this.context.clock.mono() - since, {
          ...this.#errorContext(undefined),
          holderHere: this.describeLocalHolder(since),
          isOwnContext: settings.reentrant === false && settings.awaitedLease?.isLive,
          held: getHeldKeys(settings.held).filter((key) => key !== this.storeKey),
        });
  }

  /** Returns the error that prevents a new caller from waiting, if any. */
  #getAdmissionError(signal: AbortSignal | undefined): LockQuotaError | LockAbortedError | undefined {
    const { counts, quota } = this.context;
    if (this.size >= quota.waitingPerKey)
      return this.#createQuotaError('callers waiting for this key', quota.waitingPerKey);
    if (counts.waiting >= quota.waiting) return this.#createQuotaError('callers waiting for locks', quota.waiting);
    return signal?.aborted ? new LockAbortedError(this.#errorContext(signal.reason)) : undefined;
  }

  #reject(waiter: Waiter<Granted>, error: unknown): void {
    // A telemetry subscriber may have aborted this waiter while handling the rejection of an earlier one.
    if (!waiter.isWaiting) return;
    this.#remove(waiter);
    this.context.telemetry.refused(waiter.settings, error, waiter.since);
    if (error instanceof LockTimeoutError)
      this.context.incidents.onTimeout(this.storeKey, waiter.settings, error.waitedMs);
    waiter.reject(error);
  }

  #remove(waiter: Waiter<Granted>): void {
    waiter.isWaiting = false;
    this.#waiters.remove(waiter);
    this.context.counts.waiting--;
    waiter.removeAbortListener?.();
    if (this.size === 0) this.#clearTimer();
  }

  #scheduleTimer(at: number): void {
    if (at >= this.#timerAt || at === Infinity) return;
    this.#clearTimer();
    this.#timerAt = at;
    const { clock } = this.context;
    const onTimer = (now: number): void => this.#onTimer(now);
    // Keep the process alive: a script that only waits for a lock must not exit before the wait ends.
    this.#timer = clock.at(at, onTimer, { keepAlive: true, afterIo: true });
  }

  #clearTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAt = Infinity;
  }

  #onTimer(now: number): void {
    this.#clearTimer();
    let hasRejected = false;
    for (const waiter of [...this.#waiters]) {
      if (waiter.hardDeadline > now) this.#scheduleTimer(waiter.hardDeadline);
      else {
        this.#reject(
          waiter,
          this.#isUnanswered(waiter)
            ? this.#createNoReplyError()
            : this.createBusyError(waiter.settings, waiter.since, BUSY),
        );
        hasRejected = true;
      }
    }
    if (hasRejected) this.onWaiterLeft();
  }

  /**
   * Whether a request was sent but the backend did not reply during the entire wait. It is then unknown whether the key
   * was busy.
   */
  #isUnanswered({ since, deadline, settings }: Waiter<Granted>): boolean {
    return !settings.isLate && this.#unansweredSince <= deadline && this.#lastReplyAt < since;
  }

  #createNoReplyError(): LockBackendError {
    const message = 'The lock backend did not respond before the `wait` timeout. Check that the backend is reachable.';
    return new LockBackendError(message, { ...this.#errorContext(undefined), outcome: 'unknown' });
  }

  #createQuotaError(subject: string, limit: number): LockQuotaError {
    return new LockQuotaError(subject, limit, this.#errorContext(undefined));
  }

  #errorContext(cause: unknown): { key: string; backend: string; cause?: unknown } {
    return { key: this.storeKey, backend: this.context.backend.name, ...(cause === undefined ? {} : { cause }) };
  }
}
