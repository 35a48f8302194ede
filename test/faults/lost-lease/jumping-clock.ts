import { jest } from '@jest/globals';
import { type ClockTimer, systemClock } from '../../../lib/core/time/clock.js';

interface Timer {
  readonly at: number;
  readonly fire: () => void;
  keepsAlive: boolean;
  real: ClockTimer;
}

const realClock = { ...systemClock };

/**
 * Replaces the library's monotonic clock with one that runs normally, but can jump ahead. Drivers and servers keep the
 * real time.
 */
export class JumpingClock {
  readonly #timers = new Set<Timer>();
  #offsetMs = 0;

  constructor() {
    jest.spyOn(systemClock, 'mono').mockImplementation(() => realClock.mono() + this.#offsetMs);
    jest.spyOn(systemClock, 'setTimer').mockImplementation((...args) => this.#setTimer(...args));
  }

  jump(ms: number): void {
    this.jumpBeforeTimers(ms)();
  }

  /** @returns a function that fires the timers that the jump has passed. Until then they wait, as in a blocked process. */
  jumpBeforeTimers(ms: number): () => void {
    this.#offsetMs += ms;
    const overdue: Timer[] = [];
    for (const timer of this.#timers) {
      timer.real.cancel();
      const delayMs = timer.at - systemClock.mono();
      if (delayMs > 0) timer.real = realClock.setTimer(timer.fire, delayMs, timer.keepsAlive);
      else overdue.push(timer);
    }
    return () => overdue.sort((a, b) => a.at - b.at).forEach(({ fire }) => fire());
  }

  #setTimer(callback: () => void, delayMs: number, keepsAlive = false): ClockTimer {
    const fire = (): void => {
      if (this.#timers.delete(timer)) callback();
    };
    const real = realClock.setTimer(fire, delayMs, keepsAlive);
    const timer: Timer = { at: systemClock.mono() + delayMs, fire, keepsAlive, real };
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.real.cancel();
      },
      keepAlive: (on) => timer.real.keepAlive?.((timer.keepsAlive = on)),
    };
  }
}
