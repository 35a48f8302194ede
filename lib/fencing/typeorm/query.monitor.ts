import type { QueryRunner } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';
import { getCallbackState } from './current-transaction.js';

type Query = (...args: unknown[]) => Promise<unknown>;

/**
 * Errors of MySQL and MariaDB after which the server has rolled back everything, and takes further statements without a transaction: a
 * deadlock, a row that has changed since it was read, and too many row locks.
 */
const ENDS = new Set<unknown>([1213, 1020, 1206]);

/** Looks after the statements that the work sends in its transaction: some errors end it, and the work may have caught them. */
export class QueryMonitor {
  #failure: { readonly error: unknown } | undefined;
  /** What has ended the transaction while the work goes on. */
  #ended: { readonly error: unknown } | undefined;
  #isOver = false;

  constructor(runner: QueryRunner) {
    const send = runner.query.bind(runner) as Query;
    const query: Query = async (...args) => {
      const work = getCallbackState(runner);
      // Subscribers of TypeORM may use the connection after the end.
      if (work === undefined && this.#isOver) return await send(...args);
      const text = String(args[0]);
      // Not all of the work may have ended with it. What comes now would be written without a transaction.
      if (work === 'over' && this.#isOver) throw late();
      if (this.#ended && !/^ROLLBACK\b/i.test(text)) throw this.#ended.error;
      const answer = await send(...args).catch((error: unknown) => {
        this.#failure = { error };
        if (ENDS.has((error as { readonly errno?: unknown } | undefined)?.errno)) this.#ended = this.#failure;
        throw error;
      });
      // TypeORM does so, too, when it cannot begin a nested one, because an error has been before it.
      if (work && /^ROLLBACK$/i.test(text)) this.#ended = this.#failure ?? { error: rolledBack() };
      return answer;
    };
    Object.assign(runner, { query });
  }

  /** Nothing is taken from the work any more. */
  end(): void {
    this.#isOver = true;
  }

  /** @throws what has ended the transaction already: COMMIT would say nothing of it */
  assertOpen(): void {
    if (this.#ended) throw this.#ended.error;
  }
}

function rolledBack(): LockUsageError {
  return new LockUsageError('The work has rolled back its transaction. Let it throw an error instead.');
}

function late(): LockUsageError {
  return new LockUsageError(
    'This transaction is over, and its connection is released. Put `await` before each of its statements.',
  );
}
