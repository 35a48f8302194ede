/*
 * One attempt of a fenced transaction on a registered client.
 *
 * COMMIT also succeeds in a transaction that the server has already rolled back, and most clients do not report that. The open
 * check runs before it, but a query that the callback did not await can still fail between the two. The attempt
 * therefore counts as committed only if one of these holds:
 *
 * - The monitor has seen every statement, and none has followed the last open check.
 * - The monitor has seen PostgreSQL's reply to COMMIT, which names the outcome.
 * - The server confirms it when asked. Prisma and custom clients always need this.
 */

import { LockBackendError, LockUsageError } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { backOff } from '../../sql-common/back-off.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { createEndedError, isClosedConnection, toLostError, warnAfterCommit } from './transaction.errors.js';
import { getErrorContext, getTimeoutMs } from './transaction-leases.js';
import { findDriverError } from '../check/result-rows.js';
import { isPrismaTransaction, releaseWhenClosed } from '../clients/prisma/prisma.watchdog.js';
import type { Query, RaisedFences, Statements } from './dialects.js';
import { StatementMonitor } from './statement.monitor.js';
import { FINISH, type Finish, queryOutside, runInTransaction, type TransactionClient } from './transaction-client.js';

/** The errors of the open check: the transaction is aborted, or there is none. */
const ENDED_CODES = new Set<unknown>(['25P02', '25P01', 'ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION']);

interface Outcome<T> {
  readonly result: T;
  readonly fences: RaisedFences;
  readonly monitor: StatementMonitor;
}

export class SqlTransaction<Tx, T> {
  hasPassedCheck = false;
  /** One for each call of the client's callback. An application's own `transaction` method may retry it. */
  #monitor: StatementMonitor | undefined;
  #tx: Tx | undefined;
  /** Set on MySQL and MariaDB once the library's own COMMIT has succeeded. */
  #ownCommit: Outcome<T> | undefined;

  constructor(
    private readonly client: TransactionClient<Tx>,
    private readonly engine: SqlEngine,
    private readonly statements: Statements,
    private readonly lease: Lease | LeaseSet,
    private readonly work: (tx: Tx) => Promise<T>,
  ) {}

  /** Returns the result of the callback only if the transaction has committed under the lease. */
  async execute(): Promise<T> {
    try {
      const { result, fences, monitor } = await runInTransaction(this.client, (tx) => this.#runInside(tx)).catch(
        (error: unknown) => {
          if (!this.#ownCommit) throw error;
          warnAfterCommit(error);
          return this.#ownCommit;
        },
      );
      const isChecked = !this.#ownCommit && monitor.hasUncheckedStatement === false;
      monitor.settle(monitor.hasCommitted ?? (isChecked || (await this.#confirm(fences))));
      if (!monitor.hasCommitted) throw createEndedError();
      return result;
    } finally {
      this.#finish();
    }
  }

  #finish(): void {
    if (!this.#monitor) return;
    this.#monitor.finish();
    (this.client as { [FINISH]?: Finish })[FINISH]?.(this.#tx as object, this.#monitor.hasCommitted === true);
  }

  /**
   * On MySQL and MariaDB, this also ends the transaction. The client releases the connection right after its own COMMIT
   * or ROLLBACK, too early to restore the session, and the timeouts must stay in force until the transaction has ended.
   */
  async #runInside(tx: Tx): Promise<Outcome<T>> {
    this.#finish();
    this.#tx = tx;
    const monitor = (this.#monitor = new StatementMonitor(this.client, this.engine));
    const query: Query = (sql) => this.client.query(tx, sql);
    const { session } = this.statements;
    const restore = async (): Promise<void> => {
      for (const sql of session?.restore ?? []) await query(sql);
    };
    if (session) await query(session.apply);
    try {
      monitor.refuseManualEnd(tx);
      const fences = await this.statements.raise(query);
      this.hasPassedCheck = true;
      const outcome = { result: await this.#workAndCheck(tx, query, fences, monitor), fences, monitor };
      if (!session) return outcome;
      monitor.advance('closing');
      await query('COMMIT');
      this.#ownCommit = outcome;
      // After an error or any other answer, `#confirm` asks again.
      if (monitor.hasUncheckedStatement === false || (await fences.hasCommitted(query))) monitor.settle(true);
      await restore();
      return outcome;
    } catch (error) {
      monitor.advance('closing');
      if (!this.#ownCommit) monitor.settle(false);
      // ROLLBACK fails on a closed connection. Restoring autocommit without it would commit an open transaction.
      if (session) await Promise.allSettled([query('ROLLBACK').then(restore)]);
      throw error;
    } finally {
      monitor.advance('handed back');
    }
  }

  async #workAndCheck(tx: Tx, query: Query, fences: RaisedFences, monitor: StatementMonitor): Promise<T> {
    const startedAt = performance.now();
    try {
      const result = await this.#runWork(tx, query, monitor);
      await monitor.nested.stop();
      await this.client.flush?.(tx);
      monitor.expectCheck(fences.openCheck);
      await this.#assertOpen(query, fences);
      // If a query that was not awaited has aborted the transaction, the client should not run its commit hooks.
      if (monitor.hasUncheckedStatement) await this.#assertOpen(query, fences);
      if (monitor.refusal) throw monitor.refusal;
      return result;
    } catch (error) {
      await monitor.nested.stop();
      // Some clients wrap the error of a refused statement in their own.
      if (monitor.refusal && findDriverError(error, { trustsCause: false }) instanceof LockUsageError)
        throw monitor.refusal;
      const mayHaveStalled = isPrismaTransaction(tx) && performance.now() - startedAt >= getTimeoutMs(this.lease);
      throw (await this.#explainClosedConnection(error, query, mayHaveStalled)) ?? error;
    }
  }

  async #runWork(tx: Tx, query: Query, monitor: StatementMonitor): Promise<T> {
    const stop = isPrismaTransaction(tx)
      ? releaseWhenClosed(tx, getTimeoutMs(this.lease), () => isClosed(query))
      : undefined;
    try {
      return await this.work(await monitor.watch(tx));
    } finally {
      stop?.();
    }
  }

  async #assertOpen(query: Query, fences: RaisedFences): Promise<void> {
    let isOpen = false;
    try {
      isOpen = fences.isOpen(await query(fences.openCheck));
    } catch (cause) {
      if (!ENDED_CODES.has(findDriverError(cause).code))
        throw toLostError(this.lease, cause) ?? this.#toIdleError(cause);
    }
    this.lease.assertHeld();
    if (!isOpen) throw createEndedError();
  }

  #toIdleError(cause: unknown): LockBackendError {
    this.lease.assertHeld();
    const message =
      'The fenced transaction failed before COMMIT. The server rolls it back if it is idle for longer than the lease length. ' +
      "A query on the application's client instead of currentTransaction() can wait that long for a connection or a row. " +
      'Also move slow work, such as HTTP calls, out of the transaction, or see `cause` for another reason.';
    return new LockBackendError(message, { ...getErrorContext(this.lease), outcome: 'not-applied', cause });
  }

  /**
   * Returns a lock error if `error` says that this transaction's connection is closed, and the reason is known.
   *
   * @param mayHaveStalled Whether to blame the idle timeout if the lease is still held.
   */
  async #explainClosedConnection(error: unknown, query: Query, mayHaveStalled: boolean): Promise<unknown> {
    if (!isClosedConnection(findDriverError(error, { trustsCause: false }))) return undefined;
    const lost = toLostError(this.lease, error);
    // The error may come from another socket, such as that of an HTTP call.
    if ((!lost && !mayHaveStalled) || !(await isClosed(query))) return undefined;
    return lost ?? this.#toIdleError(error);
  }

  /**
   * Asks the server whether the transaction has committed. After a failure, it keeps asking for one lease length.
   *
   * @throws LockBackendError if there is no answer
   */
  async #confirm(fences: RaisedFences): Promise<boolean> {
    for (let attempt = 1, deadline = Infinity; ; attempt++) {
      const [answer] = await Promise.allSettled([fences.hasCommitted((sql) => queryOutside(this.client, sql))]);
      if (answer.status === 'fulfilled') {
        if (answer.value === undefined) throw this.#toUnconfirmedError(undefined);
        return answer.value;
      }
      deadline = Math.min(deadline, performance.now() + getTimeoutMs(this.lease));
      if (performance.now() >= deadline) throw this.#toUnconfirmedError(answer.reason);
      await backOff(attempt);
    }
  }

  #toUnconfirmedError(cause: unknown): LockBackendError {
    const message =
      'The fenced transaction has probably committed, but the database could not confirm that. Read the data again before you retry.';
    return new LockBackendError(message, { ...getErrorContext(this.lease), outcome: 'unknown', cause });
  }
}

async function isClosed(query: Query): Promise<boolean> {
  const [probe] = await Promise.allSettled([(async () => await query('SELECT 1'))()]);
  return probe.status === 'rejected' && isClosedConnection(findDriverError(probe.reason));
}
