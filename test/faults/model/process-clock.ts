import type { Clock, ClockTimer } from '../../../lib/core/time/clock.js';

interface Timer {
  /** The due time, by the process's monotonic clock. */
  readonly at: number;
  readonly callback: () => void;
  armed: ClockTimer | undefined;
}

type StopKind = 'stopped' | 'suspended';

/**
 * The clock of one simulated process. It can simulate a stopped process, a suspended machine, a crash and a wall clock
 * jump.
 */
export class ProcessClock implements Clock {
  readonly #timers = new Set<Timer>();
  /** How far the monotonic time lags behind the global clock: the total time for which the machine was suspended. */
  #lagMs = 0;
  #wallOffsetMs = 0;
  #stop: { readonly how: StopKind; readonly at: number } | undefined;
  #isDead = false;

  constructor(private readonly globalClock: Clock) {}

  mono(): number {
    return (this.#stop?.how === 'suspended' ? this.#stop.at : this.globalClock.mono()) - this.#lagMs;
  }

  wall(): number {
    return this.globalClock.wall() + this.#wallOffsetMs;
  }

  setTimer(callback: () => void, delayMs: number): ClockTimer {
    const timer: Timer = { at: this.mono() + Math.max(delayMs, 0), callback, armed: undefined };
    if (!this.#isDead) this.#timers.add(timer);
    if (this.isRunning) this.#arm(timer);
    return {
      cancel: () => {
        timer.armed?.cancel();
        this.#timers.delete(timer);
      },
    };
  }

  get isRunning(): boolean {
    return !this.#isDead && !this.#stop;
  }

  get isDead(): boolean {
    return this.#isDead;
  }

  /** Pauses all timers. While the machine is suspended, monotonic time does not advance either. */
  stop(how: StopKind): void {
    if (!this.isRunning) return;
    this.#stop = { how, at: this.globalClock.mono() };
    for (const { armed } of this.#timers) armed?.cancel();
  }

  /** Restarts the timers. Those that became due during the stop fire now, in order. */
  resume(): void {
    if (!this.#stop) return;
    if (this.#stop.how === 'suspended') this.#lagMs += this.globalClock.mono() - this.#stop.at;
    this.#stop = undefined;
    for (const timer of [...this.#timers].sort((a, b) => a.at - b.at)) this.#arm(timer);
  }

  kill(): void {
    for (const { armed } of this.#timers) armed?.cancel();
    this.#timers.clear();
    this.#isDead = true;
  }

  jumpWall(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  #arm(timer: Timer, delayMs = timer.at - this.mono()): void {
    const fire = (): void => {
      // A rounding error between the two clocks can make the timer fire early.
      if (this.mono() < timer.at) this.#arm(timer, 0.001);
      else if (this.#timers.delete(timer)) timer.callback();
    };
    timer.armed = this.globalClock.setTimer(fire, delayMs);
  }
}
