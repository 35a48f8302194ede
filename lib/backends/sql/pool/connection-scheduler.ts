import { systemClock } from '../../../core/util/clock.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { Fifo, type FifoEntry } from '../../../core/util/fifo.js';

/** Holders renew and give back; seekers ask, look and poll. */
export type Priority = 'holder' | 'seeker';

/**
 * Who gets one of the few connections to the lock store. However many seekers there are, a release does not queue
 * behind their polls: holders go first, and seekers never have all connections.
 */
export class ConnectionScheduler {
  readonly #waiting: Readonly<Record<Priority, Fifo<Place>>> = { holder: new Fifo(), seeker: new Fifo() };
  readonly #busy: Record<Priority, number> = { holder: 0, seeker: 0 };

  /**
   * @param connections how many there are, ≥ 2
   * @param patienceMs how long to wait for one
   */
  constructor(
    private readonly connections: number,
    private readonly patienceMs: number,
  ) {}

  /**
   * @param hasWaited whether this work has had its turn before: then it goes to the head of its lane
   * @throws LockBackendError when no connection became free in time; `work` has not begun then
   */
  async run<T>(lane: Priority, work: () => Promise<T>, hasWaited = false): Promise<T> {
    if (this.hasBacklog(lane) || !this.#isFree(lane)) await this.#turn(lane, hasWaited);
    else this.#busy[lane]++;
    try {
      return await work();
    } finally {
      this.#busy[lane]--;
      this.#callNext();
    }
  }

  /** Whether others wait for a connection in this lane. */
  hasBacklog(lane: Priority): boolean {
    return this.#waiting[lane].head !== undefined;
  }

  #isFree(lane: Priority): boolean {
    const { holder, seeker } = this.#busy;
    return holder + seeker < this.connections && (lane === 'holder' || seeker < this.connections - 1);
  }

  #turn(lane: Priority, hasWaited: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting[lane];
      const place: Place = {
        previous: undefined,
        next: undefined,
        start: () => {
          timer.cancel();
          waiting.remove(place);
          this.#busy[lane]++;
          resolve();
        },
      };
      if (hasWaited) waiting.unshift(place);
      else waiting.push(place);
      const timer = systemClock.setTimer(() => {
        waiting.remove(place);
        const message = 'All connections to the lock store were busy. Give it a larger `poolSize`, or check its load.';
        reject(new LockBackendError(message, { outcome: 'not-applied', transient: true }));
      }, this.patienceMs);
    });
  }

  #callNext(): void {
    for (const lane of ['holder', 'seeker'] as const) {
      const next = this.#waiting[lane].head;
      if (next && this.#isFree(lane)) {
        next.start();
        return;
      }
    }
  }
}

interface Place extends FifoEntry<Place> {
  readonly start: () => void;
}
