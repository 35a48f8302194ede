import type { Clock, ClockTimer } from '../../../time/clock.js';

/**
 * Measures how long the event loop is blocked, with a timer that should fire every `intervalMs`. The result can be too
 * small by up to one interval.
 *
 * @returns a function that ends the measurement and returns the longest stall in ms
 */
export function startStallMeter(clock: Clock, intervalMs: number): () => number {
  let longestMs = 0;
  let dueAt: number;
  let timer: ClockTimer;
  const measure = (): number => (longestMs = Math.max(longestMs, clock.mono() - dueAt));

  const schedule = (): void => {
    dueAt = clock.mono() + intervalMs;
    timer = clock.setTimer(() => {
      measure();
      schedule();
    }, intervalMs);
  };

  schedule();

  return () => {
    timer.cancel();
    return measure();
  };
}
