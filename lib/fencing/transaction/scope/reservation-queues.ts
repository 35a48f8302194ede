/*
 * Joined methods share the leases of their transaction, so no lock separates two of them that have the same key. They
 * line up here instead, in one queue per key. turns.ts starts a method only when it is first in all its queues.
 *
 * The queues also measure how long methods have run on each key, which counts against the `wait` of those behind them.
 */

import type { Clock } from '../../../core/time/clock.js';

type MonotonicClock = Pick<Clock, 'mono'>;

/** The methods that have one key, in order. Only the first may be running. */
class ReservationQueue {
  readonly #reservations = new Set<KeyReservation>();
  #finishedMs = 0;
  #runningSince: number | undefined;

  constructor(
    readonly key: string,
    private readonly clock: MonotonicClock,
    private readonly onEmpty: () => void,
  ) {}

  /** The total time for which methods have run on the key. */
  get usedMs(): number {
    const runningMs = this.#runningSince === undefined ? 0 : this.clock.mono() - this.#runningSince;
    return this.#finishedMs + runningMs;
  }

  isFirst(reservation: KeyReservation): boolean {
    return this.#reservations.values().next().value === reservation;
  }

  add(reservation: KeyReservation): void {
    this.#reservations.add(reservation);
  }

  remove(reservation: KeyReservation): void {
    const wasQueued = this.#reservations.delete(reservation);
    if (wasQueued && this.#reservations.size === 0) this.onEmpty();
  }

  startRun(): void {
    this.#finishedMs = this.usedMs;
    this.#runningSince = this.clock.mono();
  }

  endRun(): void {
    this.#finishedMs = this.usedMs;
    this.#runningSince = undefined;
  }
}

/** The places of one method in the queues of its keys. */
export class KeyReservation {
  readonly #places: readonly { readonly queue: ReservationQueue; readonly usedMsAtEntry: number }[];
  #isRunning = false;

  constructor(queues: readonly ReservationQueue[]) {
    this.#places = queues.map((queue) => ({ queue, usedMsAtEntry: queue.usedMs }));
    for (const queue of queues) queue.add(this);
  }

  /** Returns a key that an earlier method has too, whether that method is running or waiting. */
  findBusyKey(): string | undefined {
    return this.#places.find(({ queue }) => !queue.isFirst(this))?.queue.key;
  }

  /** Returns the longest time for which earlier methods have run on one of its keys since it was made. */
  getBusyMs(): number {
    let busyMs = 0;
    for (const { queue, usedMsAtEntry } of this.#places) busyMs = Math.max(busyMs, queue.usedMs - usedMsAtEntry);
    return busyMs;
  }

  start(): void {
    this.#isRunning = true;
    for (const { queue } of this.#places) queue.startRun();
  }

  /** Leaves the queues, whether or not the method has started. */
  release(): void {
    for (const { queue } of this.#places) {
      if (this.#isRunning) queue.endRun();
      queue.remove(this);
    }

    this.#isRunning = false;
  }
}

export class ReservationQueues {
  readonly #byKey = new Map<string, ReservationQueue>();

  constructor(private readonly clock: MonotonicClock) {}

  /** Takes the last place in the queue of each key. */
  reserve(keys: readonly string[]): KeyReservation {
    return new KeyReservation(keys.map((key) => this.#byKey.get(key) ?? this.#createQueue(key)));
  }

  #createQueue(key: string): ReservationQueue {
    const queue = new ReservationQueue(key, this.clock, () => this.#byKey.delete(key));
    this.#byKey.set(key, queue);
    return queue;
  }
}
