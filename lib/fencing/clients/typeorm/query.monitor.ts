import type { QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import { ContextSlot } from '../../../core/util/context-slot.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import { commitsImplicitly, controlsTransaction } from '../../transaction/statements/transaction-control.js';
import { createEndedError, createLateQueryError } from '../../transaction/transaction.errors.js';
import { warnAtCallSite } from '../../check/warn-at-call-site.js';
import { isInCallback } from './current-transaction.js';
import { endsMysqlTransaction } from './deadlock.guard.js';

type Query = (...args: unknown[]) => Promise<unknown>;

/** Sends COMMIT with `send`, in the form that the engine needs. */
export type SendCommit = (send: (sql: string) => Promise<unknown>) => Promise<unknown>;

/** The runner whose transaction the current async context is ending. This includes TypeORM's subscribers. */
const ending = new ContextSlot<{ runner: QueryRunner | undefined }>();

/**
 * Intercepts the queries of a transaction callback so that none runs outside the transaction. That could happen if the
 * callback catches an error that ended the transaction, or does not await a query.
 */
export class QueryMonitor {
  /** How the transaction has ended, as far as its statements show. */
  outcome: 'committed' | 'rolled back' | undefined;
  #phase: 'callback' | 'before commit' | 'commit' | 'after commit' | 'rollback' = 'callback';
  #lastFailure: { readonly error: unknown } | undefined;
  /** The error after which the transaction must not commit. */
  #abortedBy: { readonly error: unknown } | undefined;
  #sendCommit: SendCommit | undefined;
  #mayRelease = false;
  readonly #runningQueries = new Set<Promise<void>>();
  readonly #send: Query;

  /** @param fencedOn The engine of a fenced transaction. The callback of a plain one may end it manually. */
  constructor(
    private readonly runner: QueryRunner,
    private readonly fencedOn: SqlEngine | undefined,
  ) {
    this.#send = runner.query.bind(runner) as Query;
    Object.assign(runner, { query: (...args: unknown[]) => this.#query(args) });
    // On SQLite, TypeORM itself releases the one runner, which has no effect.
    if (fencedOn === undefined || fencedOn === 'sqlite') return;
    const release = runner.release.bind(runner);
    runner.release = async () => {
      // On MySQL, TypeORM would release the connection again, although another call may be using it by now.
      if (runner.isReleased) return;
      if (!this.#mayRelease || isInCallback(runner)) throw createReleaseError();
      await release();
    };
  }

  /** Rejects all further queries from the callback, and waits for those that are running. */
  async endCallback(next: 'before commit' | 'rollback'): Promise<void> {
    this.#phase = next;
    if (this.#runningQueries.size > 0) await Promise.all(this.#runningQueries);
  }

  /** @throws the error that already ended the transaction, because COMMIT would succeed without reporting it */
  assertOpen(): void {
    if (this.#abortedBy) throw this.#abortedBy.error;
  }

  /** Commits through TypeORM. Its subscribers are notified once, even if `sendCommit` retries. */
  commit(sendCommit: SendCommit): Promise<void> {
    this.#sendCommit = sendCommit;
    return this.end(() => this.runner.commitTransaction());
  }

  /** Runs a step that ends the transaction. Its queries are accepted although the callback has ended. */
  async end(step: () => Promise<void>): Promise<void> {
    const context: { runner: QueryRunner | undefined } = { runner: this.runner };
    try {
      await ending.run(context, step);
    } finally {
      // A task that a subscriber has left running is late from now on.
      context.runner = undefined;
    }
  }

  /** Until this is called, a subscriber or a listener could return the connection with its transaction still open. */
  allowRelease(): void {
    this.#mayRelease = true;
  }

  async #query(args: unknown[]): Promise<unknown> {
    const sql = String(args[0]);
    const isEnding = ending.getStore()?.runner === this.runner;
    const isOwnCommit = isEnding && sql === 'COMMIT';
    if (!isEnding) this.#assertInTime();
    if (!isOwnCommit) this.#refuseControl(sql);
    if (this.#needsOpenTransaction(sql)) this.assertOpen();

    const finish = this.#addRunningQuery();
    try {
      if (isOwnCommit && this.#sendCommit && !this.outcome) return await this.#commit(this.#sendCommit, args);
      return await (/^ROLLBACK$/i.test(sql) ? this.#rollBack(args) : this.#send(...args));
    } catch (error) {
      this.#lastFailure = { error };
      if (endsMysqlTransaction(error)) this.#abortedBy = this.#lastFailure;
      throw error;
    } finally {
      finish();
    }
  }

  /** A rollback is always allowed, and so are the queries of subscribers once the outcome is decided. */
  #needsOpenTransaction(sql: string): boolean {
    const isDecided = this.#phase === 'rollback' || this.outcome === 'committed';
    return !isDecided && !/^ROLLBACK\b/i.test(sql);
  }

  /** @returns a function to call when the query has ended */
  #addRunningQuery(): () => void {
    let finish!: () => void;
    const running = new Promise<void>((resolve) => (finish = resolve));
    this.#runningQueries.add(running);
    return () => {
      this.#runningQueries.delete(running);
      finish();
    };
  }

  /** @throws LockUsageError if the application's query is late */
  #assertInTime(): void {
    // A commit subscriber may also send its queries from another async context.
    const isSubscriberTurn = this.#phase === 'before commit' || this.#phase === 'after commit';
    const isInTime = this.#phase === 'callback' || (isSubscriberTurn && !isInCallback(this.runner));
    if (!isInTime) throw createLateQueryError();
  }

  /** @throws LockUsageError if a query of the callback or of a subscriber would end a fenced transaction */
  #refuseControl(sql: string): void {
    if (this.#phase !== 'callback' && this.#phase !== 'before commit') return;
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

  async #rollBack(args: unknown[]): Promise<unknown> {
    // Recorded before it is sent, because COMMIT could otherwise queue up behind it.
    this.#abortedBy ??= this.#lastFailure ?? { error: createManualRollbackError() };
    const result = await this.#send(...args);
    this.outcome ??= 'rolled back';
    return result;
  }

  async #commit(sendCommit: SendCommit, [, ...rest]: unknown[]): Promise<unknown> {
    this.#phase = 'commit';
    const result = await sendCommit((sql) => this.#send(sql, ...rest));
    this.outcome = 'committed';
    this.#phase = 'after commit';
    return result;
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
