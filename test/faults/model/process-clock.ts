import type { Clock, ClockTimer } from '../../../lib/core/util/clock.js';

interface Timer {
  /** By the process's own monotonic time. */
  readonly at: number;
  readonly callback: () => void;
  armed: ClockTimer | undefined;
}

type Stop = 'stopped' | 'suspended';

/** Time as one of several processes has it: it can be stopped, suspended with its machine, killed, and told another date. */
export class ProcessClock implements Clock {
  readonly #timers = new Set<Timer>();
  /** What its monotonic time is behind the world's: the machine has slept so long. */
  #behind = 0;
  #wallAhead = 0;
  #stop: { readonly how: Stop; readonly at: number } | undefined;
  #isDead = false;

  constructor(private readonly world: Clock) {}

  mono(): number {
    return (this.#stop?.how === 'suspended' ? this.#stop.at : this.world.mono()) - this.#behind;
  }

  wall(): number {
    return this.world.wall() + this.#wallAhead;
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

  /** Nothing of the process runs. Suspended with its machine, it does not even see monotonic time pass. */
  stop(how: Stop): void {
    if (!this.isRunning) return;
    this.#stop = { how, at: this.world.mono() };
    for (const { armed } of this.#timers) armed?.cancel();
  }

  /** What came due meanwhile fires now, in its order. */
  go(): void {
    if (!this.#stop) return;
    if (this.#stop.how === 'suspended') this.#behind += this.world.mono() - this.#stop.at;
    this.#stop = undefined;
    for (const timer of [...this.#timers].sort((a, b) => a.at - b.at)) this.#arm(timer);
  }

  kill(): void {
    for (const { armed } of this.#timers) armed?.cancel();
    this.#timers.clear();
    this.#isDead = true;
  }

  jumpWall(ms: number): void {
    this.#wallAhead += ms;
  }

  #arm(timer: Timer, delayMs = timer.at - this.mono()): void {
    const fire = (): void => {
      // Rounded away between the two clocks.
      if (this.mono() < timer.at) this.#arm(timer, 0.001);
      else if (this.#timers.delete(timer)) timer.callback();
    };
    timer.armed = this.world.setTimer(fire, delayMs);
  }
}
