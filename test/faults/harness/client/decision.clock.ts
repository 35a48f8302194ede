import { type Clock, type ClockTimer, systemClock } from 'nestjs-locked/core';

/** The system clock. It also remembers when the currently running code first read it, until the next microtask. */
export class DecisionClock implements Clock {
  #decidedAt: number | undefined;

  /** The earliest clock reading on which the current action can be based. */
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
