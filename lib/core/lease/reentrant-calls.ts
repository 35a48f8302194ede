import type { LockerContext } from './context.js';
import type { Caller, TurnQueue } from './caller.js';

interface RunningCall {
  readonly hasReentrantCalls: boolean;
  readonly reentrantCalls: ReentrantCalls<RunningCall>;
}

/**
 * The reentrant calls on one lease. They run one at a time in FIFO order, or concurrently if the lease is a read lock.
 */
export class ReentrantCalls<Lease extends RunningCall> {
  readonly #waiters: TurnQueue;
  /** The number of calls whose turn has come, but that have no lease yet. */
  #startingCount = 0;
  readonly #running = new Set<Lease>();
  #idleCallbacks: (() => void)[] = [];

  constructor(
    context: LockerContext,
    storeKey: string,
    private readonly allowsConcurrency: boolean,
  ) {
    this.#waiters = context.createTurnQueue(storeKey);
  }

  get isIdle(): boolean {
    return !this.#hasActiveCalls && this.#waiters.size === 0;
  }

  /** Whether a call has no lease yet. */
  get hasWaitingCalls(): boolean {
    return this.#startingCount + this.#waiters.size > 0;
  }

  /** Lists the leases of the running calls. */
  listRunning(): Lease[] {
    return [...this.#running];
  }

  get #hasActiveCalls(): boolean {
    return this.#startingCount + this.#running.size > 0;
  }

  /** Resolves when it is the call's turn. The caller must then call `markRunning` or `leave`. */
  async enter(key: string, call: Caller): Promise<void> {
    if (call.triesOnce && !this.allowsConcurrency && !this.isIdle) {
      throw this.#waiters.errors.createBusyError(call, call.since);
    }

    const waiter = this.#waiters.enqueue(key, call);
    this.#startNext();
    await waiter.promise;
  }

  /** Records that a starting call has received `lease` and is running. */
  markRunning(lease: Lease): void {
    this.#startingCount--;
    this.#running.add(lease);
  }

  /** Rejects the waiting calls, including those nested in running calls, because the outer lease is lost. */
  rejectWaiters(error: unknown): void {
    for (const calls of this.#listLevels()) calls.#waiters.rejectAll(error);
  }

  /** @param lease the lease of the call that has finished. Omit it for a call that had its turn, but never ran */
  leave(lease?: Lease): void {
    if (lease) this.#running.delete(lease);
    else this.#startingCount--;
    this.#waiters.rejectOverdue();
    this.#startNext();
  }

  /** Resolves when no call is running or waiting. */
  waitUntilIdle(): Promise<void> {
    if (this.isIdle) return Promise.resolve();
    return new Promise((resolve) => this.#idleCallbacks.push(resolve));
  }

  /** Lists these calls and those nested in them. It is a loop, because calls can nest deeper than the stack allows. */
  #listLevels(): ReentrantCalls<RunningCall>[] {
    const levels: ReentrantCalls<RunningCall>[] = [this];

    for (const calls of levels) {
      for (const lease of calls.#running) {
        if (lease.hasReentrantCalls) levels.push(lease.reentrantCalls);
      }
    }

    return levels;
  }

  #startNext(): void {
    while (this.allowsConcurrency || !this.#hasActiveCalls) {
      const next = this.#waiters.dequeue();
      if (!next) break;
      this.#startingCount++;
      next.resolve();
    }

    if (this.isIdle) for (const resolve of this.#idleCallbacks.splice(0)) resolve();
  }
}
