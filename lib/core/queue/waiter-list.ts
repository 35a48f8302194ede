import { abortsOnlyIfBusy } from '../contract/abort-if-busy.js';
import { type Busy, isBusy } from '../contract/backend.js';
import type { ClockTimer } from '../time/clock.js';
import type { LockerContext } from '../lease/context.js';
import { type LockBackendError, LockTimeoutError } from '../contract/errors.js';
import { onAbort, type StopSignal } from '../util/cancellation.js';
import { Fifo, type FifoEntry } from '../util/fifo.js';
import type { AdmissionWait } from './admission-wait.js';
import type { Caller, WaitingCall } from '../lease/caller.js';
import { WaiterCounts } from '../lease/waiter-counts.js';
import { KeyRequests } from './key-requests.js';
import type { Settings } from '../contract/options.js';
import { type DescribeLocalHolder, WaiterErrors } from './waiter-errors.js';

/** How long after a waiter's deadline the reply to its last attempt may still arrive. */
const GRACE_MS = 50;

/** One call that is waiting for a key. */
export class Waiter<Granted> implements WaitingCall, FifoEntry<Waiter<Granted>> {
  previous: Waiter<Granted> | undefined = undefined;
  next: Waiter<Granted> | undefined = undefined;
  isWaiting = true;
  readonly promise: Promise<Granted>;
  resolve!: (granted: Granted) => void;
  reject!: (error: unknown) => void;
  removeAbortListener: (() => void) | undefined = undefined;
  /** The monotonic time at which the wait times out. */
  deadline: number;
  readonly settings: Settings;
  /** See {@link Caller.triesOnce}. */
  readonly triesOnce: boolean;

  constructor(
    readonly key: string,
    readonly call: Caller,
    readonly since: number,
  ) {
    this.settings = call.settings;
    this.triesOnce = call.triesOnce;
    // A call whose earlier keys have used up its wait still gets one attempt.
    this.deadline = this.triesOnce ? since : Math.max(call.deadline, since + 1);
    this.promise = new Promise<Granted>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Shortens the wait for a shutdown. */
  capDeadline(until: number): void {
    if (this.call.isWaitCapped) this.deadline = Math.min(this.deadline, until);
  }

  /** The monotonic time at which the waiter is rejected even if an attempt is still in flight. */
  get hardDeadline(): number {
    const { trialUntil = Infinity } = this.call;
    return (this.triesOnce ? trialUntil : this.deadline) + GRACE_MS;
  }
}

/**
 * The callers in this process that are waiting for one key, in FIFO order. Each waiter has its own deadline and abort
 * signal. The list serves a `KeyQueue`, or the reentrant calls on one lease. It uses one timer for all deadlines,
 * because a timer per waiter would cost more than a local handover.
 */
export class WaiterList<Granted> {
  readonly requests: KeyRequests;
  readonly errors: WaiterErrors;
  readonly #waiters = new Fifo<Waiter<Granted>>();
  readonly #counts = new WaiterCounts();
  #timer: ClockTimer | undefined;
  #timerAt = Infinity;
  #waitersThatTryOnce = 0;
  /** The waiters whose signal has aborted, but that may still get a free key. See `abort-if-busy.ts`. */
  #abortedWaiters: Set<Waiter<Granted>> | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    /** Called after a waiter times out or aborts, so that the acquire loop can stop if the list is empty. */
    private readonly onWaiterLeft: () => void,
    describeLocalHolder: DescribeLocalHolder = () => undefined,
  ) {
    this.requests = new KeyRequests(context, storeKey);
    this.errors = new WaiterErrors(context, storeKey, describeLocalHolder);
  }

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
   * @throws LockQuotaError, LockAbortedError or LockShutdownError, synchronously
   */
  enqueue(key: string, call: Caller): Waiter<Granted> {
    const { signal, batch } = call.settings;
    const error = this.errors.findRefusal(call, this.#counts.inQuota);
    if (error) throw this.reportRefusal(call, error);

    const waiter = new Waiter<Granted>(key, call, this.context.clock.mono());
    waiter.capDeadline(waiter.since + this.context.maxWaitMs);

    this.#waiters.push(waiter);
    this.#count(waiter, 1);
    this.#scheduleTimer(this.#getHardDeadline(waiter));
    if (signal) this.#rejectOnAbort(waiter, signal);

    // With `batch`, the holder of the key may take this call out of the list, and run its items (see
    // `batch-member.ts`).
    batch?.onQueued({
      suspend: () => this.#suspend(waiter),
      resume: () => this.#resume(waiter),
      serve() {
        call.resume();
        // This rejection is no error: it tells the call that its items have run. See `isServedSignal()`.
        waiter.reject(batch);
      },
    });
    return waiter;
  }

  #rejectOnAbort(waiter: Waiter<Granted>, signal: StopSignal): void {
    waiter.removeAbortListener = onAbort(signal, () => {
      // The signal drops this listener by itself. Removing it again would search through all the others.
      waiter.removeAbortListener = undefined;
      if (abortsOnlyIfBusy(signal)) (this.#abortedWaiters ??= new Set()).add(waiter);
      else this.#reject(waiter, this.errors.createAbortedError(signal.reason));
      this.onWaiterLeft();
    });
  }

  #suspend(waiter: Waiter<Granted>): boolean {
    if (!waiter.isWaiting || waiter.deadline <= this.context.clock.mono()) return false;

    this.#remove(waiter);
    waiter.call.suspend();
    return true;
  }

  /** Puts a suspended waiter back at the head. The key must still be held, because only its release serves the list. */
  #resume(waiter: Waiter<Granted>): void {
    const { clock, maxWaitMs } = this.context;
    waiter.call.resume();
    waiter.isWaiting = true;
    waiter.capDeadline(clock.mono() + maxWaitMs);
    this.#waiters.unshift(waiter);
    this.#count(waiter, 1);

    if (this.context.isClosed()) this.#reject(waiter, this.errors.createShutdownError());
    else this.#scheduleTimer(waiter.hardDeadline);
  }

  /**
   * Removes a call that no longer needs the key. It is not refused, so its promise never settles.
   *
   * @returns whether the call was still waiting
   */
  withdraw(call: Caller): boolean {
    let waiter = this.head;
    while (waiter && waiter.call !== call) waiter = waiter.next;
    if (!waiter) return false;

    this.#remove(waiter);
    this.onWaiterLeft();
    return true;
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
   *
   * @param isExempt selects waiters that get another attempt in spite of their deadline
   */
  rejectExpired(
    triedAt: number,
    reply: Busy | LockBackendError,
    isExempt?: (waiter: Waiter<Granted>) => boolean,
  ): void {
    for (const waiter of [...this.#waiters]) {
      if (waiter.deadline > triedAt || isExempt?.(waiter)) continue;
      this.#reject(waiter, isBusy(reply) ? this.errors.createBusyError(waiter.call, waiter.since, reply) : reply);
    }
  }

  /**
   * Call this when a holder in this process lets go of the key. It rejects the first waiters if their wait has ended.
   * They must not get the key during `GRACE_MS`, which is only for a reply that is in flight.
   */
  rejectOverdue(): void {
    // These waiters are waiting for admission, not for that holder, and have other deadlines.
    if (this.requests.admissionWait) return;

    for (let { head } = this; head && this.#isOverdue(head); { head } = this) {
      this.#reject(head, this.errors.createBusyError(head.call, head.since));
      this.onWaiterLeft();
    }
  }

  /**
   * Rejects the waiters with `wait: 0` without a request to the backend, because the key is known to be busy.
   *
   * @param includeHead whether to also reject the first waiter, which otherwise gets its own attempt
   */
  rejectTryOnce(includeHead = false): void {
    // A semaphore calls this for each permit, so a search would cost quadratic time.
    if (this.#waitersThatTryOnce === 0) return;

    for (const waiter of [...this.#waiters]) {
      if (waiter.triesOnce && (includeHead || waiter !== this.head)) {
        this.#reject(waiter, this.errors.createBusyError(waiter.call, waiter.since));
      }
    }
  }

  /** Call this when the key is known to be busy. It rejects the waiters that have only stayed in case it was free. */
  rejectAborted(): void {
    if (!this.#abortedWaiters?.size) return;

    for (const waiter of this.#abortedWaiters) {
      this.#reject(waiter, this.errors.createAbortedError(waiter.settings.signal?.reason));
    }

    this.onWaiterLeft();
  }

  rejectAll(error: unknown, filter: (call: Caller) => boolean = () => true): void {
    for (const waiter of [...this.#waiters]) {
      if (filter(waiter.call)) this.#reject(waiter, error);
    }
  }

  /** Shortens the waiters' deadlines to the monotonic time `until` at the latest. */
  capWaits(until: number): void {
    for (const waiter of this.#waiters) {
      waiter.capDeadline(until);
      this.#scheduleTimer(waiter.hardDeadline);
    }
  }

  /** Applies the deadlines of a wait for admission, or the usual ones again. */
  setAdmissionWait(wait: AdmissionWait | undefined): void {
    this.requests.setAdmissionWait(wait);
    for (const waiter of this.#waiters) this.#scheduleTimer(this.#getHardDeadline(waiter));
  }

  /** Publishes the `refused` event, unless the call will try again. */
  reportRefusal<E>({ settings, since, trialUntil }: Caller, error: E): E {
    if (trialUntil === undefined) this.context.telemetry.refused(settings.label, error, since);
    return error;
  }

  #isOverdue({ triesOnce, deadline }: Waiter<Granted>): boolean {
    return !triesOnce && deadline < this.context.clock.mono();
  }

  #reject(waiter: Waiter<Granted>, error: unknown): void {
    // A telemetry subscriber may have aborted this waiter while handling the rejection of an earlier one.
    if (!waiter.isWaiting) return;

    this.#remove(waiter);
    this.reportRefusal(waiter.call, error);
    if (error instanceof LockTimeoutError) this.context.incidents.onTimeout(this.storeKey, waiter.call, error.waitedMs);
    waiter.reject(error);
  }

  #remove(waiter: Waiter<Granted>): void {
    waiter.isWaiting = false;
    this.#waiters.remove(waiter);
    this.#abortedWaiters?.delete(waiter);
    this.#count(waiter, -1);
    waiter.removeAbortListener?.();
    if (this.size === 0) this.#clearTimer();
  }

  #count({ settings, triesOnce }: Waiter<Granted>, change: 1 | -1): void {
    if (triesOnce) this.#waitersThatTryOnce += change;
    this.#counts.update(settings, change);
    this.context.waiterCounts.update(settings, change);
  }

  #getHardDeadline(waiter: Waiter<Granted>): number {
    return this.requests.admissionWait?.getHardDeadline(waiter) ?? waiter.hardDeadline;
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
    const { client, clock } = this.context;

    if (client.admission && this.requests.admissionWait) {
      this.#clearTimer();
      client.admission.paceExpiry(() => this.#rejectTimedOut(clock.mono()));
    } else {
      this.#rejectTimedOut(now);
    }
  }

  #rejectTimedOut(now: number): void {
    this.#clearTimer();

    let hasRejected = false;
    for (const waiter of [...this.#waiters]) {
      const hardDeadline = this.#getHardDeadline(waiter);

      if (hardDeadline > now) {
        this.#scheduleTimer(hardDeadline);
      } else {
        const createTimeout = (): Error => this.errors.createBusyError(waiter.call, waiter.since);
        this.#reject(waiter, this.requests.explainExpiry(waiter.since, now, createTimeout));
        hasRejected = true;
      }
    }

    if (hasRejected) this.onWaiterLeft();
  }
}
