import { createLateQueryError } from '../transaction.errors.js';

/**
 * The nested transactions of one fenced transaction on Prisma. Prisma commits by nesting depth, so one that outlived the
 * callback could commit the outer transaction.
 */
export class NestedTransactions {
  /** The function that stops each running transaction. `undefined` once the callback has ended. */
  #running: Map<Promise<unknown>, (error: Error) => void> | undefined = new Map();

  /** @param refuse Makes the outer transaction roll back, and returns the error for a nested one. */
  constructor(private readonly refuse: () => Error) {}

  /** Runs a nested transaction that must end before the callback does. `stopped` rejects if it has not. */
  async run(begin: (stopped: Promise<never>) => unknown): Promise<unknown> {
    if (!this.#running) throw createLateQueryError();
    let stop!: (error: Error) => void;
    const stopped = new Promise<never>((_, reject) => (stop = reject));
    stopped.catch(() => undefined); // It may reject before the nested callback has started.
    const transaction = Promise.resolve(begin(stopped));
    this.#running.set(transaction, stop);
    return await transaction.finally(() => this.#running?.delete(transaction));
  }

  /** Rolls back those that the callback has left running, and refuses new ones. */
  async stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (!running?.size) return;
    for (const stop of running.values()) stop(this.refuse());
    await Promise.allSettled(running.keys());
  }
}
