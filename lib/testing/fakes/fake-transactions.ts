import { AsyncLocalStorage } from 'node:async_hooks';
import { LockUsageError } from '../../core/contract/errors.js';
import type { TransactionRunner } from '../../nest/module/lock.transactions.js';

/**
 * Runs methods that have the `transaction` option without a transaction. A test supplies their `currentTransaction()`
 * with `insideTransaction()`.
 */
export class FakeTransactionRunner implements TransactionRunner {
  /** The names of the data sources that would have an open transaction in the current async context. */
  readonly #open = new AsyncLocalStorage<readonly string[]>();

  async run(dataSource: string, _held: unknown, callback: () => unknown): Promise<unknown> {
    const open = this.#open.getStore() ?? [];
    if (open.includes(dataSource)) {
      throw new LockUsageError(
        'A transaction is already open on this DataSource, and a locked transaction cannot be nested in it. ' +
          'Use currentTransaction() in the inner method.',
      );
    }
    return await this.#open.run([...open, dataSource], async () => await callback());
  }

  checkDataSource(): Promise<void> {
    return Promise.resolve();
  }
}
