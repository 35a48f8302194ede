import { systemClock } from '../../../core/time/clock.js';
import { LockBackendError } from '../../../core/contract/errors.js';
import { Fifo, type FifoEntry } from '../../../core/util/fifo.js';

/**
 * `renewal` is for the statements of `BatchedRenewals`, of which at most one waits for a locked row. `holder` is for other
 * urgent statements, such as releases. `acquirer` is for acquire attempts, polls and maintenance.
 */
export type Priority = (typeof PRIORITIES)[number];
const PRIORITIES = ['renewal', 'holder', 'acquirer'] as const;

interface SchedulerOptions {
  /**
   * Whether renewals may use the last connection while no other statement waits. If the open connections go silent, a
   * retry can then open a new one before a short lease ends. In exchange, a release may wait for one statement to end.
   */
  readonly lendsLastConnection?: boolean;
}

/**
 * Shares the backend's small connection pool between three priority classes, so that a release never queues behind the
 * polls of many waiters. `acquirer` statements never occupy all connections. `renewal` statements do so only in a pool
 * of 2, or with `lendsLastConnection`.
 */
export class ConnectionScheduler {
  readonly #waiting: Readonly<Record<Priority, Fifo<ConnectionRequest>>> = {
    renewal: new Fifo(),
    holder: new Fifo(),
    acquirer: new Fifo(),
  };
  readonly #busy: Record<Priority, number> = { renewal: 0, holder: 0, acquirer: 0 };

  /**
   * @param connections the size of the pool, at least 2
   * @param timeoutMs how long a statement may wait for a connection
   */
  constructor(
    private readonly connections: number,
    private readonly timeoutMs: number,
    private readonly options: SchedulerOptions = {},
  ) {}

  /**
   * @param hasWaited whether the caller has already queued for an earlier statement of this operation. It then goes to
   * the front of its class
   * @param timeoutMs how long this statement may wait for a connection
   * @throws LockBackendError if no connection became free in time. `work` has not started in that case
   */
  async run<T>(priority: Priority, work: () => Promise<T>, hasWaited = false, timeoutMs = this.timeoutMs): Promise<T> {
    if (this.hasBacklog(priority) || !this.#hasCapacity(priority)) {
      await this.#waitForConnection(priority, hasWaited, timeoutMs);
    } else this.#busy[priority]++;

    try {
      return await work();
    } finally {
      this.#busy[priority]--;
      this.#startNext();
    }
  }

  /**
   * Sets a connection aside as an `acquirer`, if one is free now.
   *
   * @returns a function that ends the reservation
   */
  tryReserve(): (() => void) | undefined {
    if (this.hasBacklog('acquirer') || !this.#hasCapacity('acquirer')) return undefined;
    this.#busy.acquirer++;

    return () => {
      this.#busy.acquirer--;
      this.#startNext();
    };
  }

  /** Whether statements of this priority are waiting for a connection. */
  hasBacklog(priority: Priority): boolean {
    return this.#waiting[priority].head !== undefined;
  }

  #hasCapacity(priority: Priority): boolean {
    const { renewal, holder, acquirer } = this.#busy;
    if (renewal + holder + acquirer >= this.connections) return false;
    // While one renewal waits for a locked row, the batches need a second connection.
    if (priority === 'renewal' && renewal < 2) return true;
    if (priority === 'renewal' && this.#canLendLastConnection()) return true;
    return priority === 'holder' || this.#busy[priority] < this.connections - 1;
  }

  #canLendLastConnection(): boolean {
    return this.options.lendsLastConnection === true && !this.hasBacklog('holder') && !this.hasBacklog('acquirer');
  }

  #waitForConnection(priority: Priority, hasWaited: boolean, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting[priority];
      const request: ConnectionRequest = {
        previous: undefined,
        next: undefined,
        start: () => {
          timer.cancel();
          waiting.remove(request);
          this.#busy[priority]++;
          resolve();
        },
      };
      if (hasWaited) waiting.unshift(request);
      else waiting.push(request);
      const timer = systemClock.setTimer(() => {
        waiting.remove(request);
        const message = `All connections of the lock backend stayed busy for ${String(timeoutMs)} ms. Increase \`poolSize\`, or check the database's load.`;
        reject(new LockBackendError(message, { outcome: 'not-applied', transient: true }));
      }, timeoutMs);
    });
  }

  #startNext(): void {
    for (const priority of PRIORITIES) {
      const next = this.#waiting[priority].head;

      if (next && this.#hasCapacity(priority)) {
        next.start();
        return;
      }
    }
  }
}

interface ConnectionRequest extends FifoEntry<ConnectionRequest> {
  readonly start: () => void;
}
