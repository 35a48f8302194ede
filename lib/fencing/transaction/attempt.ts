import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { Lease } from '../../core/lease/lease.js';
import type { SqlEngine } from '../../sql-common/engine.js';
import { CallbackRunner } from './callback.runner.js';
import type { AdaptedClient } from './client-adapter.js';
import { confirmCommit } from './commit-confirmation.js';
import { decideCommit } from './commit-decision.js';
import type { Query, RaisedFences, Statements } from './dialects.js';
import { discardSession } from './discard-session.js';
import { StatementMonitor } from './statement.monitor.js';
import { runInTransaction } from './transaction-client.js';
import { createEndedError, warnAfterCommit } from './transaction.errors.js';

interface Outcome<T> {
  readonly result: T;
  readonly fences: RaisedFences;
  readonly monitor: StatementMonitor;
}

/** One attempt of a fenced transaction on a registered client, from BEGIN until its outcome is known. */
export class TransactionAttempt<Tx, T> {
  hasPassedCheck = false;
  /** One for each call of the client's callback. An application's own `transaction` method may retry it. */
  #runner: CallbackRunner<Tx> | undefined;
  /** Set on MySQL and MariaDB once the library's own COMMIT has succeeded. */
  #ownCommit: Outcome<T> | undefined;

  constructor(
    private readonly adapted: AdaptedClient<Tx>,
    private readonly engine: SqlEngine,
    private readonly statements: Statements,
    private readonly lease: Lease | LeaseSet,
    private readonly work: (tx: Tx) => Promise<T>,
  ) {}

  /** Returns the result of the callback only if the transaction has committed under the lease. */
  async execute(): Promise<T> {
    try {
      const { result, fences, monitor } = await runInTransaction(this.adapted.client, (tx) =>
        this.#runInside(tx),
      ).catch((error: unknown) => {
        if (!this.#ownCommit) throw error;
        warnAfterCommit(error);
        return this.#ownCommit;
      });
      const decision = decideCommit(monitor);
      if (decision === 'ask the server') monitor.settle(await confirmCommit(this.adapted, fences, this.lease));
      else monitor.settle(decision === 'committed');
      if (!monitor.hasCommitted) throw createEndedError();
      return result;
    } finally {
      this.#runner?.finish();
    }
  }

  /**
   * On MySQL and MariaDB, this also ends the transaction. The client releases the connection right after its own COMMIT
   * or ROLLBACK, too early to restore the session, and the timeouts must stay in force until the transaction has ended.
   */
  async #runInside(tx: Tx): Promise<Outcome<T>> {
    this.#runner?.finish();
    const monitor = new StatementMonitor(this.adapted.client, this.engine);
    const runner = (this.#runner = new CallbackRunner(this.adapted, tx, monitor, this.lease));
    const query: Query = (sql) => this.adapted.client.query(tx, sql);
    const { session } = this.statements;
    const restore = async (): Promise<void> => {
      for (const sql of session?.restore ?? []) await query(sql);
    };
    const connection: unknown = session && (await this.adapted.adapter.findConnection?.(tx as object));
    try {
      if (session) await query(session.apply);
      monitor.refuseManualEnd(tx);
      const fences = await this.statements.raise(query);
      this.hasPassedCheck = true;
      const outcome = { result: await runner.run(this.work, fences), fences, monitor };
      if (!session) return outcome;
      monitor.advance('closing');
      await query('COMMIT');
      this.#ownCommit = outcome;
      // After an error or any other answer, `execute` asks again.
      if (decideCommit(monitor) === 'committed' || (await fences.hasCommitted(query))) monitor.settle(true);
      await restore();
      return outcome;
    } catch (error) {
      monitor.advance('closing');
      if (!this.#ownCommit) monitor.settle(false);
      // ROLLBACK fails on a closed connection. Restoring autocommit without it would commit an open transaction.
      try {
        if (session) await query('ROLLBACK').then(restore);
      } catch (cause) {
        await discardSession(connection, this.adapted.adapter.decodeError(cause));
      }
      throw error;
    } finally {
      monitor.advance('handed back');
    }
  }
}
