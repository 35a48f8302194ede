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

/** A last try that began before the deadline may answer so long after it. */
const GRACE_MS = 50;

const BUSY: Busy = { busy: true };

/** One caller's place in a line. */
export class Waiter<Granted> implements FifoEntry<Waiter<Granted>> {
  previous: Waiter<Granted> | undefined = undefined;
  next: Waiter<Granted> | undefined = undefined;
  isWaiting = true;
  readonly promise: Promise<Granted>;
  resolve!: (granted: Granted) => void;
  reject!: (error: unknown) => void;
  removeAbortListener: (() => void) | undefined = undefined;
  /** When the caller has waited long enough. */
  deadline: number;

  constructor(
    /** As the caller wrote it. */
    readonly key: string,
    readonly settings: Settings,
    readonly since: number,
    /** Who gets the lease has to give it back itself. */
    readonly isManual: boolean,
  ) {
    this.deadline = since + settings.waitMs;
    this.promise = new Promise<Granted>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Has its answer from the first try, whatever that takes: calls to the store have their own bound. */
  get triesOnce(): boolean {
    return this.settings.waitMs === 0;
  }

  /** When it is sent away even if a try is still under way. */
  get hardDeadline(): number {
    const { trialUntil = Infinity } = this.settings;
    return (this.triesOnce ? trialUntil : this.deadline) + GRACE_MS;
  }
}

/**
 * Callers of this process who wait for one key, in order. Each has its own bound and its own signal; the whole room
 * has one timer, because a timer per caller would cost more than the hand-over it guards.
 */
export class WaiterList<Granted> {
  /** Since then the store is asked, and has not answered. */
  #askedSince = Infinity;
  #heardAt = -Infinity;
  readonly #turns = new Fifo<Waiter<Granted>>();
  #alarm: ClockTimer | undefined;
  #alarmAt = Infinity;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
    /** Told when a caller gave up, so that whoever contends for the room can stop when it is empty. */
    private readonly onWaiterLeft: () => void,
    /** Whoever of this process has held the key since then. */
    private readonly describeLocalHolder: (since: number) => HolderHere | undefined = () => undefined,
  ) {}

  get head(): Waiter<Granted> | undefined {
    return this.#turns.head;
  }

  get size(): number {
    return this.#turns.size;
  }

  /** @throws LockQuotaError, LockAbortedError at once; the turn's promise carries everything later */
  enqueue(key: string, settings: Settings, byHand = false): Waiter<Granted> {
    const { clock, counts: tally, telemetry } = this.context;
    const { signal } = settings;
    const refusal = this.#refusal(signal);
    if (refusal) {
      telemetry.refused(settings, refusal, clock.mono());
      throw refusal;
    }
    const turn = new Waiter<Granted>(key, settings, clock.mono(), byHand);
    turn.deadline = Math.min(turn.deadline, turn.since + this.context.maxWaitMs);
    if (signal) {
      const abort = (): void => {
        // `once` has removed this listener already. Removing it again would search through all the others.
        turn.removeAbortListener = undefined;
        this.#refuse(turn, new LockAbortedError(this.#where(signal.reason)));
        this.onWaiterLeft();
      };
      // Many may wait with one signal: that of a request, of a shutdown. Each listener is removed in the end.
      setMaxListeners(0, signal);
      signal.addEventListener('abort', abort, { once: true });
      turn.removeAbortListener = () => signal.removeEventListener('abort', abort);
    }
    this.#turns.push(turn);
    tally.waiting++;
    this.#setAlarm(turn.hardDeadline);
    return turn;
  }

  /** The store is asked for the key. */
  recordRequest(at: number): void {
    this.#askedSince = Math.min(this.#askedSince, at);
  }

  /** The store has answered, or has queued who asks: its silence from now on says that the key is taken. */
  recordReply(at: number): void {
    this.#askedSince = Infinity;
    this.#heardAt = at;
  }

  /** Takes the head out of the room; its promise is the caller's business now. */
  dequeue(): Waiter<Granted> | undefined {
    const turn = this.#turns.head;
    if (turn) this.#leave(turn);
    return turn;
  }

  /** A try that began at `triedAt` brought nothing: whoever's time was up by then has had the last one. */
  rejectExpired(triedAt: number, answer: Busy | LockBackendError): void {
    for (const turn of [...this.#turns]) {
      if (turn.deadline > triedAt) continue;
      this.#refuse(turn, isBusy(answer) ? this.createBusyError(turn.settings, turn.since, answer) : answer);
    }
  }

  /**
   * The key is known to be taken: who does not want to wait need not ask.
   *
   * @param isHeadToo it does not ask either
   */
  rejectTryOnce(isHeadToo = false): void {
    for (const turn of [...this.#turns]) {
      if (turn.triesOnce && (isHeadToo || turn !== this.head))
        this.#refuse(turn, this.createBusyError(turn.settings, turn.since, BUSY));
    }
  }

  /** Sends everybody away. */
  rejectAll(error: unknown): void {
    for (const turn of [...this.#turns]) this.#refuse(turn, error);
  }

  /** Nobody waits longer than until `until`. */
  capWaits(until: number): void {
    for (const turn of this.#turns) {
      turn.deadline = Math.min(turn.deadline, until);
      this.#setAlarm(turn.hardDeadline);
    }
  }

  createBusyError(settings: Settings, since: number, busy: Busy): LockBusyError | LockTimeoutError {
    return settings.waitMs === 0
      ? new LockBusyError({ ...busy, ...this.#where(undefined) })
      : new LockTimeoutError(this.context.clock.mono() - since, {
          ...this.#where(undefined),
          holderHere: this.describeLocalHolder(since),
          held: getHeldKeys(settings.held).filter((key) => key !== this.storeKey),
        });
  }

  /** Why a caller may not even wait. */
  #refusal(signal: AbortSignal | undefined): LockQuotaError | LockAbortedError | undefined {
    const { counts: tally, quota } = this.context;
    if (this.size >= quota.waitingPerKey) return this.#tooMany('callers waiting for this key', quota.waitingPerKey);
    if (tally.waiting >= quota.waiting) return this.#tooMany('callers waiting for locks', quota.waiting);
    return signal?.aborted ? new LockAbortedError(this.#where(signal.reason)) : undefined;
  }

  #refuse(turn: Waiter<Granted>, error: unknown): void {
    // Told of another's refusal, a subscriber may have had this one leave.
    if (!turn.isWaiting) return;
    this.#leave(turn);
    this.context.telemetry.refused(turn.settings, error, turn.since);
    turn.reject(error);
  }

  #leave(turn: Waiter<Granted>): void {
    turn.isWaiting = false;
    this.#turns.remove(turn);
    this.context.counts.waiting--;
    turn.removeAbortListener?.();
    if (this.size === 0) this.#clearAlarm();
  }

  #setAlarm(at: number): void {
    if (at >= this.#alarmAt || at === Infinity) return;
    this.#clearAlarm();
    this.#alarmAt = at;
    const { clock } = this.context;
    const ring = (now: number): void => this.#ring(now);
    // Somebody awaits the outcome: a script that does nothing else must not end before.
    this.#alarm = clock.at(at, ring, { keepAlive: true, afterIo: true });
  }

  #clearAlarm(): void {
    this.#alarm?.cancel();
    this.#alarm = undefined;
    this.#alarmAt = Infinity;
  }

  #ring(now: number): void {
    this.#clearAlarm();
    let left = false;
    for (const turn of [...this.#turns]) {
      if (turn.hardDeadline > now) this.#setAlarm(turn.hardDeadline);
      else {
        this.#refuse(
          turn,
          this.#isUnanswered(turn) ? this.#silence() : this.createBusyError(turn.settings, turn.since, BUSY),
        );
        left = true;
      }
    }
    if (left) this.onWaiterLeft();
  }

  /** The store was asked during its wait, and was not heard in all of it: nobody knows whether the key was taken. */
  #isUnanswered({ since, deadline }: Waiter<Granted>): boolean {
    return this.#askedSince <= deadline && this.#heardAt < since;
  }

  #silence(): LockBackendError {
    const message = 'The lock store gave no answer before the wait was over. Check that it is reachable.';
    return new LockBackendError(message, { ...this.#where(undefined), outcome: 'unknown' });
  }

  #tooMany(what: string, limit: number): LockQuotaError {
    return new LockQuotaError(what, limit, this.#where(undefined));
  }

  #where(cause: unknown): { key: string; backend: string; cause?: unknown } {
    return { key: this.storeKey, backend: this.context.backend.name, ...(cause === undefined ? {} : { cause }) };
  }
}
