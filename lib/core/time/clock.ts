/** The source of time and timers. Tests can replace it to control time. */
export interface Clock {
  /** Monotonic time in ms. All deadlines use it. */
  mono(): number;
  /**
   * Wall-clock time in ms since the Unix epoch. It is used to detect a suspended machine, and for schedules and the age
   * of cached values.
   */
  wall(): number;
  /**
   * Calls `callback` once after `delayMs`. The timer keeps the process alive only if `keepAlive` is set. The core sets
   * it while a caller awaits the outcome, and never for a renewal.
   */
  setTimer(callback: () => void, delayMs: number, keepAlive?: boolean): ClockTimer;
}

/** A timer created by {@link Clock.setTimer}. */
export interface ClockTimer {
  /** Stops the timer. Does nothing if the timer has already fired. */
  cancel(): void;
  /** Sets whether the timer keeps the process alive, like `ref()` and `unref()`. A fake clock can omit it. */
  keepAlive?(on: boolean): void;
}

/** `setTimeout` treats a longer delay as 1 ms. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * The real clock. A delay above the limit of `setTimeout` (about 24.8 days) fires early, so the callback must check the
 * time again.
 */
export const systemClock: Clock = {
  mono: () => performance.now(),
  wall: () => Date.now(),
  setTimer(callback, delayMs, keepAlive = false) {
    if (delayMs < 0) {
      // Reply timeouts rely on I/O being read before an overdue timer fires. `setTimeout` does not ensure that: on a busy
      // machine, Node can run a timer in the same timers phase that created it.
      const immediate = setImmediate(callback);
      // A test may restore the real timers before it cancels this one. If Node's `clearImmediate` receives a fake timer,
      // later immediates never run.
      const clear = clearImmediate;
      return { cancel: () => clear(immediate) };
    }

    const timer = setTimeout(callback, Math.min(delayMs, MAX_TIMEOUT_MS));
    if (!keepAlive) timer.unref();
    return {
      cancel: () => clearTimeout(timer),
      keepAlive: (on) => (on ? timer.ref() : timer.unref()),
    };
  },
};
