import type { QueryRunner } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';
import { getCallbackState } from './current-transaction.js';

type Query = (...args: unknown[]) => Promise<unknown>;

/**
 * MySQL and MariaDB error numbers after which the server has rolled back the whole transaction and runs further
 * statements in autocommit mode: deadlock (1213), row changed since it was read (1020), and too many row locks (1206).
 */
const TRANSACTION_ENDING_ERRNOS = new Set<unknown>([1213, 1020, 1206]);

/**
 * Intercepts the queries of a transaction callback so that none runs outside the transaction. That could happen if the
 * callback catches an error that ended the transaction, or does not await a query.
 */
export class QueryMonitor {
  #lastFailure: { readonly error: unknown } | undefined;
  /** The error that ended the transaction while the callback was still running. */
  #abortedBy: { readonly error: unknown } | undefined;
  #hasCallbackEnded = false;

  constructor(runner: QueryRunner) {
    const send = runner.query.bind(runner) as Query;
    const query: Query = async (...args) => {
      const callbackState = getCallbackState(runner);
      // TypeORM subscribers may still use the connection after the callback has ended.
      if (callbackState === undefined && this.#hasCallbackEnded) return await send(...args);
      const sql = String(args[0]);
      // This query comes from a task that the callback did not await. It would run outside the transaction.
      if (callbackState === 'ended' && this.#hasCallbackEnded) throw createLateQueryError();
      if (this.#abortedBy && !/^ROLLBACK\b/i.test(sql)) throw this.#abortedBy.error;
      const result = await send(...args).catch((error: unknown) => {
        this.#lastFailure = { error };
        if (TRANSACTION_ENDING_ERRNOS.has((error as { readonly errno?: unknown } | undefined)?.errno))
          this.#abortedBy = this.#lastFailure;
        throw error;
      });
      // The callback rolled back. TypeORM also sends ROLLBACK if an earlier error prevents a nested transaction from
      // starting.
      if (callbackState && /^ROLLBACK$/i.test(sql))
        this.#abortedBy = this.#lastFailure ?? { error: createManualRollbackError() };
      return result;
    };
    Object.assign(runner, { query });
  }

  /** Rejects all further queries from the callback. */
  end(): void {
    this.#hasCallbackEnded = true;
  }

  /** @throws the error that already ended the transaction, because COMMIT would succeed without reporting it */
  assertOpen(): void {
    if (this.#abortedBy) throw this.#abortedBy.error;
  }
}

function createManualRollbackError(): LockUsageError {
  return new LockUsageError(
    'The transaction callback rolled back its own transaction. Throw an error from the callback instead.',
  );
}

function createLateQueryError(): LockUsageError {
  return new LockUsageError(
    'A query was sent after its transaction had ended and the connection was released. Add `await` to every query in the transaction callback.',
  );
}
