// The SQL that a fenced transaction sends on PostgreSQL and on MySQL or MariaDB, and what its results mean.

import { LockUsageError } from '../../../core/contract/errors.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import {
  buildMysqlRead,
  buildMysqlUpsert,
  buildPostgresUpsert,
  checkFences,
  type Row,
} from '../../check/fence.upsert.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { getFirstRow, getRows } from '../../check/result-rows.js';

export type Query = (sql: string) => PromiseLike<unknown>;

/** Runs statements in order, stops at the first error, and returns the result of the last one. */
export type Send = (statements: readonly string[]) => Promise<unknown>;

/** Settings that outlive the transaction, and must be restored before the connection returns to the pool. */
interface SessionSettings {
  readonly apply: string;
  /** Restores them while the application can still send queries. */
  readonly restore: readonly string[];
  /** Restores them on a connection that nothing else uses. */
  readonly reset: string;
}

/** The engine-specific steps of one fenced transaction. */
export interface Statements {
  /** Runs the fencing check. */
  raise(send: Send): Promise<RaisedFences>;
  readonly session?: SessionSettings;
}

/** The questions that can be asked about a transaction once it has passed the fencing check. */
export interface RaisedFences {
  /** The statement of the open check. It fails, or `isOpen` rejects its result, if the transaction has ended. */
  readonly openCheck: string;
  isOpen(result: unknown): boolean;
  /** Asks after COMMIT whether it took effect. Returns `undefined` if the database no longer shows that. */
  hasCommitted(query: Query): Promise<boolean | undefined>;
}

export interface Dialect {
  readonly engine: SqlEngine;
  /** Whether the server runs compound statements, and the client returns their rows. */
  readonly hasCompounds?: boolean;
  createStatements(table: string, fences: readonly FencingToken[], timeoutMs: number): Statements;
}

/** @param hasTransactionIds Whether the server has `txid_current()` and `txid_status()`, and the role may call them. */
export function createPostgresDialect(hasTransactionIds: boolean, usesTimeouts = true): Dialect {
  const columns = hasTransactionIds ? ['CAST(txid_current() AS text) AS txid'] : [];
  const describe = ({ txid }: Row): RaisedFences => ({
    // Fails outside a transaction and in an aborted one. It names no table, because the role or search path may have changed.
    openCheck: 'SAVEPOINT nestjs_locked',
    isOpen: () => true,
    // The status is "in progress" if a test has put the transaction into a savepoint of its own.
    async hasCommitted(query) {
      if (!hasTransactionIds) return true;
      const { status } = getFirstRow(await query(`SELECT txid_status(${BigInt(String(txid))}) AS status`));
      return status !== 'aborted';
    },
  });
  return {
    engine: 'postgres',
    createStatements: (table, fences, timeoutMs) => ({
      async raise(send) {
        const upsert = async (batch: readonly FencingToken[]) =>
          getRows(await send([buildPostgresUpsert(table, batch, usesTimeouts ? timeoutMs : undefined, ...columns)]));
        return describe(await checkFences(fences, upsert));
      },
    }),
  };
}

/**
 * A deadlock rolls the transaction back, and the server then runs further statements as if nothing had happened. The
 * session's settings put them into a read-only transaction, in which the open check fails.
 *
 * @param version The result of `SELECT version()`.
 */
export function createMysqlDialect(version: string, hasCompounds: boolean): Dialect {
  return {
    engine: 'mysql',
    hasCompounds,
    createStatements: (table, fences, timeoutMs) => ({
      async raise(send) {
        const row = await checkFences(fences, async (batch) =>
          getRows(await send([buildMysqlUpsert(table, batch), buildMysqlRead(table, batch)])),
        );
        return describeMysqlFences(table, fences.slice(0, 1), row);
      },
      session: createMysqlSession(version, timeoutMs),
    }),
  };
}

/** The fencing check has changed `row`, and a rollback undoes that change. */
export function describeMysqlFences(table: string, fence: readonly FencingToken[], row: Row): RaisedFences {
  const hasChange = (result: unknown): boolean | undefined => {
    const written = readFence(row);
    const stored = readFence(getFirstRow(result));
    // A later holder has overwritten the row, which then says nothing about this transaction.
    const isOverwritten = stored.token > written.token;
    if (isOverwritten) return undefined;
    return stored.token === written.token && stored.raised >= written.raised;
  };
  return {
    openCheck: buildMysqlRead(table, fence),
    isOpen: (result) => hasChange(result) === true,
    hasCommitted: async (query) => hasChange(await query(buildMysqlRead(table, fence, { locks: false }))),
  };
}

/** A missing row counts as lower than any stored one. */
function readFence({ token = -1, raised = -1 }: Row): { token: bigint; raised: bigint } {
  return { token: BigInt(String(token)), raised: BigInt(String(raised)) };
}

/** A session variable of MySQL, and its value during a fenced transaction. */
interface Setting {
  readonly name: string;
  readonly value: number;
}

function createMysqlSession(version: string, timeoutMs: number): SessionSettings {
  const isMariadb = /mariadb/i.test(version);
  const hasOldVariableName = isMariadb && /^(10|11\.0)\./.test(version);
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  // The fencing check writes, so MariaDB's timeout for write transactions would take precedence.
  const idleTimeouts = isMariadb ? ['idle_transaction_timeout', 'idle_write_transaction_timeout'] : ['wait_timeout'];
  const timeouts = [...idleTimeouts, 'innodb_lock_wait_timeout'].map((name) => ({ name, value: seconds }));
  const autocommit: Setting = { name: 'autocommit', value: 0 };
  // Affects only later transactions. Should the session be used without being restored, writes fail instead of being lost.
  const readOnly: Setting = { name: hasOldVariableName ? 'tx_read_only' : 'transaction_read_only', value: 1 };
  const all = [...timeouts, autocommit, readOnly];
  return {
    apply: buildApply(all),
    reset: buildRestore(all),
    // The client accepts queries until its own COMMIT or ROLLBACK. The chained transaction keeps them read-only until then.
    // Restoring autocommit would end it, so that comes first. MySQL cannot prepare START TRANSACTION.
    restore: [buildRestore([...timeouts, autocommit]), 'ROLLBACK AND CHAIN', buildRestore([readOnly])],
  };
}

/** Saves the session's value of each setting in a user variable, and then changes it. */
function buildApply(settings: readonly Setting[]): string {
  const assignments = settings.map(
    ({ name, value }) => `@nestjs_locked_${name} = @@SESSION.${name}, SESSION ${name} = ${value}`,
  );
  return `SET ${assignments.join(', ')}`;
}

/** Puts back the values that the statement of {@link buildApply} has saved. */
function buildRestore(settings: readonly Setting[]): string {
  const assignments = settings.map(({ name }) => `SESSION ${name} = @nestjs_locked_${name}`);
  return `SET ${assignments.join(', ')}`;
}

export function createUnsupportedError(cause?: unknown): LockUsageError {
  return new LockUsageError(
    'A registered client must connect to PostgreSQL, MySQL or MariaDB, run `query` in a real transaction, and return rows as ' +
      'objects. On SQLite, use TypeORM or guard().',
    { cause },
  );
}
