import { type Clock, type ClockTimer, systemClock } from 'nestjs-locked/core';

/** The machine's own time, and at which time the code that is running now began to look at it. */
export class DecisionClock implements Clock {
  #decidedAt: number | undefined;

  /** What is done now was decided upon by this time, or by a later one. */
  get decidedAt(): number {
    return this.#decidedAt ?? systemClock.mono();
  }

  mono(): number {
    const now = systemClock.mono();
    if (this.#decidedAt === undefined) {
      this.#decidedAt = now;
      queueMicrotask(() => (this.#decidedAt = undefined));
    }
    return now;
  }

  wall(): number {
    return systemClock.wall();
  }

  setTimer(callback: () => void, delayMs: number, keepAlive?: boolean): ClockTimer {
    return systemClock.setTimer(callback, delayMs, keepAlive);
  }
}
