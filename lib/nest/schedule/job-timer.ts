import type { Schedule } from '../../core/recipes/jobs/schedule/schedule.js';
import { type ClockTimer, systemClock } from '../../core/time/clock.js';

/** A timer measures monotonic time. Waking up regularly keeps it in step with a wall clock that is adjusted. */
const MAX_SLEEP_MS = 60_000;

/** Calls a function at each tick of a schedule. It keeps the process alive until it is stopped. */
export class JobTimer {
  #nextTick: number | undefined;
  #timer: ClockTimer | undefined;

  constructor(
    private readonly schedule: Schedule,
    private readonly onTick: () => void,
  ) {
    this.#waitFor(schedule.nextDue(systemClock.wall()));
  }

  /** Calls the function if a tick has become due since the last call, and sets the timer for the next tick. */
  fireIfDue(): void {
    if (this.#nextTick === undefined) return;
    const now = systemClock.wall();
    const isDue = this.#nextTick <= now;
    this.#waitFor(isDue ? this.schedule.nextDue(now) : this.#nextTick);
    if (isDue) this.onTick();
  }

  stop(): void {
    this.#waitFor(undefined);
  }

  #waitFor(tick: number | undefined): void {
    this.#nextTick = tick;
    this.#timer?.cancel();
    if (tick === undefined) return;
    const delayMs = Math.min(tick - systemClock.wall(), MAX_SLEEP_MS);
    this.#timer = systemClock.setTimer(() => this.fireIfDue(), delayMs, true);
  }
}
