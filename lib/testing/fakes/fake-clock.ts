import { setImmediate } from 'node:timers/promises';
import type { Clock, ClockTimer } from '../../core/time/clock.js';

interface Timer {
  readonly at: number;
  readonly callback: () => void;
}

/** More timers than this within one millisecond suggest a timer that endlessly reschedules itself. */
const MAX_TIMERS = 100_000;

/** A manually advanced clock, for testing code that accepts a {@link Clock}. */
export class FakeClock implements Clock {
  #mono = 0;
  /** Wall time minus {@link mono}. Two separate counters would drift apart through floating-point rounding. */
  #offset: number;
  /** In the order in which they were set. */
  readonly #timers = new Set<Timer>();

  /** @param wall the initial wall time, in ms since the epoch */
  constructor(wall: number = Date.UTC(2030, 0, 1)) {
    this.#offset = wall;
  }

  mono(): number {
    return this.#mono;
  }

  wall(): number {
    return this.#offset + this.#mono;
  }

  /** Calls `callback` when {@link FakeClock.advance} has moved the time forwards by `delayMs`. */
  setTimer(callback: () => void, delayMs: number): ClockTimer {
    const timer = { at: this.#mono + Math.max(delayMs, 0), callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  /** The number of timers that have neither fired nor been cancelled. */
  get pendingTimers(): number {
    return this.#timers.size;
  }

  /**
   * Advances time by `ms`. Due timers fire in order, each at its scheduled time. Pending promise callbacks run before
   * and after each timer.
   *
   * @throws Error if more than 100,000 timers fire within one millisecond, which suggests an endless loop
   */
  async advance(ms: number): Promise<void> {
    const end = this.#mono + validateDuration(ms);
    await setImmediate();

    for (let fired = 0, since = this.#mono; ; fired++) {
      const timer = this.#nextTimer(end);
      if (timer === undefined) break;
      if (timer.at >= since + 1) [fired, since] = [0, timer.at];

      if (fired === MAX_TIMERS) {
        throw new Error(
          `FakeClock.advance() fired more than ${String(MAX_TIMERS)} timers within 1 ms. ` +
            'Check for a timer that reschedules itself without a delay.',
        );
      }

      this.#timers.delete(timer);
      this.#mono = Math.max(timer.at, this.#mono);
      timer.callback();
      await setImmediate();
    }

    this.#mono = Math.max(end, this.#mono);
  }

  /**
   * Simulates a blocked or paused process: time passes, but nothing runs. Timers that become due fire late, on the next
   * `advance()`.
   */
  block(ms: number): void {
    this.#mono += validateDuration(ms);
  }

  /** Simulates a suspended machine: wall time passes, but monotonic time and timers do not advance. */
  sleep(ms: number): void {
    this.jumpWall(validateDuration(ms));
  }

  /** Moves the wall clock forwards, or backwards if `ms` is negative. Monotonic time is not affected. */
  jumpWall(ms: number): void {
    this.#offset += ms;
  }

  #nextTimer(end: number): Timer | undefined {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (timer.at <= end && (next === undefined || timer.at < next.at)) next = timer;
    }

    return next;
  }
}

function validateDuration(ms: number): number {
  if (ms >= 0 && Number.isFinite(ms)) return ms;
  throw new RangeError(`FakeClock needs a finite, non-negative number of milliseconds, but received ${String(ms)}.`);
}
