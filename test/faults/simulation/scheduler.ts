/*
 * Runs several simulated processes in virtual time. It replaces `systemClock` and `Math.random`, and nothing else.
 *
 * One event runs at a time, together with all the microtasks that follow from it. Processes share no promises, so that
 * code belongs to one process, and `systemClock` shows the clocks of that process.
 */
import { type Clock, type ClockTimer, systemClock } from '../../../lib/core/time/clock.js';
import { Heap, type HeapEntry } from '../../../lib/core/util/heap.js';
import { createSeededRandom } from '../../support/random.js';

/** The true wall-clock time at the start of a simulation. */
export const EPOCH_MS = 1.8e12;

/** The state of a process that the scheduler needs. All times in this folder are true times in ms, unless stated. */
export class Machine {
  /** The speed of the monotonic clock. */
  clockRate = 1;
  wallOffsetMs = 0;
  /** Until when the process is paused. `Infinity` if it has crashed. */
  stoppedUntil = 0;
  /** Called after each event of the process, with its clocks. */
  afterEvent: (() => void) | undefined;
}

interface Event extends HeapEntry {
  at: number;
  readonly machine: Machine | undefined;
  readonly run: () => void;
}

export class Scheduler {
  now = 0;
  readonly random: () => number;
  readonly #events = new Heap<Event>();
  #current: Machine | undefined;

  constructor(seed: number) {
    this.random = createSeededRandom(seed);
  }

  /** Runs a callback after a delay: in a process once that is running, or outside all processes. */
  schedule(machine: Machine | undefined, delayMs: number, run: () => void): ClockTimer {
    const event: Event = { at: this.now + delayMs, machine, run, index: -1, sequence: 0 };
    this.#events.add(event);
    return { cancel: () => this.#events.remove(event) };
  }

  /** Waits in the current process. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.schedule(this.#current, ms, resolve));
  }

  between(min: number, max: number): number {
    return min + this.random() * (max - min);
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  /** Lets virtual time pass, for `ms` or until the condition is true. */
  async advance(ms: number, isDone: () => boolean = () => false): Promise<void> {
    const until = this.now + ms;
    const original = { clock: { ...systemClock }, random: Math.random };
    Object.assign(systemClock, this.#clock);
    Math.random = this.random;
    try {
      for (let event = this.#events.first; event && event.at <= until; event = this.#events.first) {
        this.#events.remove(event);
        this.now = event.at;
        const { machine } = event;
        if (machine && machine.stoppedUntil > this.now) {
          event.at = machine.stoppedUntil;
          if (event.at < Infinity) this.#events.add(event);
          continue;
        }
        this.#current = machine;
        event.run();
        if (!machine) continue;
        // Node runs this callback once the microtask queue is empty.
        await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
        machine.afterEvent?.();
        if (isDone()) return;
      }
      this.now = until;
    } finally {
      this.#current = undefined;
      Object.assign(systemClock, original.clock);
      Math.random = original.random;
    }
  }

  readonly #clock: Clock = {
    mono: () => this.now * (this.#current?.clockRate ?? 1),
    wall: () => Math.floor(EPOCH_MS + this.#clock.mono() + (this.#current?.wallOffsetMs ?? 0)),
    // As in Node, a timer takes at least 1 ms. An overdue one only waits for the replies that have arrived.
    setTimer: (callback, delayMs) => {
      const localMs = delayMs < 0 ? 0.01 : Math.max(1, delayMs);
      return this.schedule(this.#current, localMs / (this.#current?.clockRate ?? 1), callback);
    },
  };
}
