import type { ClockTimer } from '../../time/clock.js';
import type { TimerQueue } from '../../time/timer-queue.js';

/** Enough checks that the time between two of them is small compared with the threshold. */
const CHECKS_PER_THRESHOLD = 10;

/**
 * Tells `refresh()` whether the process was frozen during a load, as on AWS Lambda between two requests. A gap of more
 * than `thresholdMs` between two checks counts as such a pause. It reads the wall clock, because the monotonic clock
 * can stop while a virtual machine is frozen.
 */
export class PauseDetector {
  #checkedAt: number;
  #hasPaused = false;
  #timer: ClockTimer;

  constructor(
    private readonly clock: TimerQueue,
    private readonly thresholdMs: number,
  ) {
    this.#checkedAt = clock.wall();
    this.#timer = this.#scheduleCheck();
  }

  /** Also correct directly after a pause, before any timer has fired. */
  hasPaused(): boolean {
    const now = this.clock.wall();
    this.#hasPaused ||= now - this.#checkedAt > this.thresholdMs;
    this.#checkedAt = now;
    return this.#hasPaused;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #scheduleCheck(): ClockTimer {
    return this.clock.at(this.clock.mono() + this.thresholdMs / CHECKS_PER_THRESHOLD, () => {
      if (!this.hasPaused()) this.#timer = this.#scheduleCheck();
    });
  }
}
