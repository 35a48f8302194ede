import { AsyncLocalStorage } from 'node:async_hooks';
import type { QueryRunner } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { commitsImplicitly, controlsTransaction } from '../transaction-control.js';
import { createEndedError, createLateQueryError } from '../transaction.errors.js';
import { warnAtCallSite } from '../warn-at-call-site.js';
import { isInCallback } from './current-transaction.js';

type Query = (...args: unknown[]) => Promise<unknown>;

/**
 * MySQL and MariaDB error numbers after which the server has rolled back the whole transaction and runs further
 * statements in autocommit mode: deadlock (1213), row changed since it was read (1020), and too many row locks (1206).
 */
const TRANSACTION_ENDING_ERRNOS = new Set<unknown>([1213, 1020, 1206]);

/** The query whose subscribers are running. It waits for their queries, so those cannot wait for it. */
const runningQuery = new AsyncLocalStorage<{ readonly monitor: QueryMonitor; hasEnded: boolean }>();

/**
 * Intercepts the queries of a transaction callback so that none runs outside the transaction. That could happen if the
 * callback catches an error that ended the transaction, or does not await a query.
 *
 * Queries, including COMMIT, are sent one at a time. In the driver's queue, they would still run after a deadlock.
 */
export class QueryMonitor {
  /** How the transaction has ended, as far as the statements show. */
  outcome: 'committed' | 'rolled back' | undefined;
  #phase: 'callback' | 'commit' | 'rollback' = 'callback';
  #lastFailure: { readonly error: unknown } | undefined;
  /** The error after which the transaction must not commit. */
  #abortedBy: { readonly error: unknown } | undefined;
  #previous: Promise<void> = Promise.resolve();
  readonly #send: Query;

  /** @param fencedOn The engine of a fenced transaction. The callback of a plain one may end it by hand. */
  constructor(
    private readonly runner: QueryRunner,
    private readonly fencedOn: SqlEngine | undefined,
  ) {
    this.#send = runner.query.bind(runner) as Query;
    const release = runner.release.bind(runner);
    Object.assign(runner, {
      query: (...args: unknown[]) => this.#query(args),
      // The pool would get a connection with an open transaction.
      release: () => (isInCallback(runner) && !runner.isReleased ? Promise.reject(createReleaseError()) : release()),
    });
  }

  /** Rejects all further queries from the callback. */
  end(phase: 'commit' | 'rollback'): void {
    this.#phase = phase;
  }

  /** @throws the error that already ended the transaction, because COMMIT would succeed without reporting it */
  assertOpen(): void {
    if (this.#abortedBy) throw this.#abortedBy.error;
  }

  async #query(args: unknown[]): Promise<unknown> {
    const isCallback = this.#phase === 'callback';
    const outer = runningQuery.getStore();
    const isSubscriber = outer?.monitor === this && !outer.hasEnded;
    // This query comes from a task that the callback did not await. It would run outside the transaction.
    if (!isCallback && !isSubscriber && isInCallback(this.runner)) throw createLateQueryError();
    if (isCallback) this.#checkStatement(String(args[0]));
    if (isSubscriber) return await this.#sendAndRecord(args, isCallback);

    const [previous, query] = [this.#previous, { monitor: this, hasEnded: false }];
    let finish!: () => void;
    this.#previous = new Promise((resolve) => (finish = resolve));
    try {
      await previous;
      return await runningQuery.run(query, () => this.#sendAndRecord(args, isCallback));
    } finally {
      query.hasEnded = true;
      finish();
    }
  }

  #checkStatement(sql: string): void {
    // TypeORM itself sends this ROLLBACK if an earlier error prevents a nested transaction from starting.
    if (!this.fencedOn || sql === 'ROLLBACK') return;
    if (controlsTransaction(sql, this.fencedOn)) {
      this.#abortedBy ??= { error: createEndedError() };
      this.assertOpen();
    }
    if (commitsImplicitly(sql, this.fencedOn)) {
      warnAtCallSite(
        'A statement such as TRUNCATE, CREATE or ALTER has committed a fenced transaction early, so its writes are neither atomic ' +
          'nor fenced. Move the statement out of the transaction, or use DELETE instead of TRUNCATE.',
      );
    }
  }

  async #sendAndRecord(args: unknown[], isCallback: boolean): Promise<unknown> {
    const sql = String(args[0]);
    // TypeORM subscribers may still use the connection during and after a rollback.
    if (!/^ROLLBACK\b/i.test(sql) && (isCallback || this.#phase !== 'rollback')) this.assertOpen();
    try {
      const result = await this.#send(...args);
      if (!isCallback && /^(SELECT 1; )?COMMIT$/.test(sql)) this.outcome ??= 'committed';
      if (/^ROLLBACK$/i.test(sql)) {
        this.outcome ??= 'rolled back';
        if (isCallback) this.#abortedBy ??= this.#lastFailure ?? { error: createManualRollbackError() };
      }
      return result;
    } catch (error) {
      this.#lastFailure = { error };
      const { errno } = Object(error) as { readonly errno?: unknown };
      if (!this.outcome && TRANSACTION_ENDING_ERRNOS.has(errno)) this.#abortedBy = this.#lastFailure;
      throw error;
    }
  }
}

function createManualRollbackError(): LockUsageError {
  return new LockUsageError(
    'The transaction callback rolled back its own transaction. Throw an error from the callback instead.',
  );
}

function createReleaseError(): LockUsageError {
  return new LockUsageError(
    'The transaction callback tried to release its query runner. Remove that call: the runner is released when the transaction ends.',
  );
}
