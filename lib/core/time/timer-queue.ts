import * as timers from 'node:timers';
import { captureContext } from '../async-context/root-context.js';
import type { Clock, ClockTimer } from './clock.js';
import { Heap, type HeapEntry } from '../util/heap.js';

/** Not the global function, which a test may have replaced before it loads this module. */
const realSetTimeout: unknown = timers.setTimeout;

interface TimerOptions {
  /** Whether the timer keeps the process alive. */
  readonly keepAlive?: boolean;
  /**
   * Defers the callback by one event loop iteration after it is due. Use it for "no reply" timeouts: a process that was
   * blocked or paused runs its timers before it reads the replies that have already arrived. One iteration reads only
   * one reply, so an exchange with several round trips can still time out. Drivers also have their own timeouts.
   */
  readonly afterIo?: boolean;
}

class QueuedTimer implements HeapEntry, ClockTimer {
  index = -1;
  sequence = 0;
  isPending = true;
  /**
   * When an `afterIo` timer was found to be due. All I/O that had arrived by then has been read when its callback runs.
   */
  dueAt: number | undefined;

  constructor(
    private readonly queue: { remove(timer: QueuedTimer): void },
    readonly at: number,
    readonly callback: (now: number) => void,
    readonly keepsProcessAlive: boolean,
    readonly afterIo: boolean,
  ) {}

  cancel(): void {
    this.queue.remove(this);
  }
}

/**
 * Runs many timers on a single system timer. Almost all lock timeouts are cancelled long before they are due, so
 * cancelling does not reset the system timer. The system timer then fires with nothing due, and is set again for the
 * earliest remaining timer.
 */
export class TimerQueue implements Clock {
  readonly #timers = new Heap<QueuedTimer>();
  /** The number of pending timers that keep the process alive. */
  #keepAliveCount = 0;
  /** Runs callbacks outside the async context of the caller that happened to set the system timer. */
  readonly #runInRootContext = captureContext();
  #systemTimer: ClockTimer | undefined;
  #systemTimerAt = Infinity;
  /** The global `setTimeout` at the time when the system timer was set. */
  #usedSetTimeout = realSetTimeout;

  constructor(private readonly baseClock: Clock) {}

  mono(): number {
    return this.baseClock.mono();
  }

  wall(): number {
    return this.baseClock.wall();
  }

  setTimer(callback: () => void, delayMs: number, keepAlive = false): ClockTimer {
    return this.at(this.mono() + delayMs, callback, { keepAlive });
  }

  /**
   * Calls `callback` once at the monotonic `time`. The callback receives the time at which the timer was found to be
   * due.
   */
  at(
    time: number,
    callback: (now: number) => void,
    { keepAlive = false, afterIo = false }: TimerOptions = {},
  ): ClockTimer {
    const timer = new QueuedTimer(this, time, callback, keepAlive, afterIo);
    this.#timers.add(timer);
    if (this.#isSystemTimerDiscarded) this.#setSystemTimer((this.#timers.first ?? timer).at);
    else if (timer.at < this.#systemTimerAt) this.#setSystemTimer(timer.at);
    if (keepAlive && this.#keepAliveCount++ === 0) this.#systemTimer?.keepAlive?.(true);
    return timer;
  }

  /** @internal */
  remove(timer: QueuedTimer): void {
    if (!timer.isPending) return;
    timer.isPending = false;
    this.#timers.remove(timer);
    if (timer.keepsProcessAlive && --this.#keepAliveCount === 0) this.#systemTimer?.keepAlive?.(false);
  }

  /**
   * Cancels the system timer if no timer is pending. Pending timers, such as the timeout of a call in flight, still
   * fire.
   */
  close(): void {
    if (this.#timers.size > 0) return;
    this.#systemTimer?.cancel();
    this.#systemTimer = undefined;
    this.#systemTimerAt = Infinity;
  }

  /**
   * Whether a test has removed the fake timers that made the system timer, which then never fires. A real timer still
   * fires after `setTimeout` is replaced, and must be kept, because the replacement may be a stub.
   */
  get #isSystemTimerDiscarded(): boolean {
    return this.#usedSetTimeout !== realSetTimeout && this.#usedSetTimeout !== setTimeout;
  }

  #setSystemTimer(at: number): void {
    // Other fake timers would mistake a discarded timer for one of their own. If it fires after all, nothing is due.
    if (this.#isSystemTimerDiscarded) this.#systemTimer?.keepAlive?.(false);
    else this.#systemTimer?.cancel();
    this.#systemTimerAt = at;
    this.#usedSetTimeout = setTimeout;
    const fire = (): void => this.#runInRootContext(() => this.#fire());
    this.#systemTimer = this.baseClock.setTimer(fire, at - this.mono(), this.#keepAliveCount > 0);
  }

  #fire(): void {
    this.#systemTimer = undefined;
    this.#systemTimerAt = Infinity;
    const now = this.mono();
    const due = this.#takeDue(now);

    try {
      for (const timer of due) {
        // An earlier callback may have cancelled this timer.
        if (!timer.isPending) continue;

        if (timer.afterIo && timer.dueAt === undefined) {
          timer.dueAt = now;
          continue;
        }

        this.remove(timer);
        timer.callback(timer.dueAt ?? now);
      }
    } finally {
      // Even if a callback throws, the remaining timers must still fire: lease renewals depend on them.
      for (const timer of due) if (timer.isPending) this.#timers.reinsert(timer);
      const next = this.#timers.first?.at ?? Infinity;
      if (next < this.#systemTimerAt) this.#setSystemTimer(next);
    }
  }

  /** Removes and returns all timers that are due, earliest first. */
  #takeDue(now: number): QueuedTimer[] {
    const due: QueuedTimer[] = [];

    for (let { first } = this.#timers; first !== undefined && first.at <= now; { first } = this.#timers) {
      this.#timers.remove(first);
      due.push(first);
    }

    return due;
  }
}
