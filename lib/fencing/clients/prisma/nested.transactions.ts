import type { Method } from '../../../core/util/intercept.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';

/**
 * The nested transactions that one callback has started on Prisma. Prisma commits and rolls back by nesting depth, so
 * they must end before that callback does. Otherwise it could end the fenced transaction in their place.
 */
export class NestedTransactions {
  /** The function that stops each running transaction. `undefined` once the callback has ended. */
  #running: Map<Promise<unknown>, (error: Error) => void> | undefined = new Map();

  /** @param refuse Makes the fenced transaction roll back, and returns the error for a nested one. */
  constructor(private readonly refuse: () => Error) {}

  /** Runs `work` in a transaction that `begin` starts. `work` also receives the tracker of the next level. */
  async run(begin: Method, work: (tx: object, nested: NestedTransactions) => unknown): Promise<unknown> {
    if (!this.#running) throw createLateQueryError();
    const { promise: stopped, reject: stop } = Promise.withResolvers<never>();
    stopped.catch(() => undefined); // It may reject before the nested callback has started.
    const nested = new NestedTransactions(this.refuse);

    const callback = async (tx: object): Promise<unknown> => {
      try {
        return await Promise.race([work(tx, nested), stopped]);
      } finally {
        await nested.stop();
      }
    };

    const transaction = Promise.resolve(begin(callback));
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
