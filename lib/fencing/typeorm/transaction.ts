import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../core/contract/errors.js';
import { QueryMonitor } from './query.monitor.js';

/** Levels that every engine but SQLite knows; SQLite's transactions are serializable whatever is asked for. */
export type Isolation = 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';

export interface FencedTransactionOptions {
  /** Defaults to the level of the DataSource or the server. SQLite's transactions are always serializable. */
  readonly isolation?: Isolation | undefined;
  /** The fence table; default `nestjs_locked_fences`. */
  readonly table?: string | undefined;
  /**
   * The value of `currentTick()` in a job with `once: 'tick'`. Only one transaction per tick can commit, so the job takes effect exactly
   * once, even if its process dies right after COMMIT. `transaction: true` sets this option automatically.
   */
  readonly tick?: Date | undefined;
}

/** An open transaction on a connection of its own. */
export interface OpenTransaction {
  readonly runner: QueryRunner;
  /** Called once, after the end: gives the connection back. */
  readonly close: () => Promise<void>;
}

/** What a transaction begins with, and what surrounds it. */
interface BeginOptions {
  readonly isolation?: Isolation | undefined;
  /** Before anything else: has a connection. What it fails with leaves none behind. */
  readonly connect?: ((runner: QueryRunner) => Promise<void>) | undefined;
  /** First of all in the transaction. */
  readonly afterBegin: (runner: QueryRunner) => Promise<void>;
  /** After its end, before the connection goes back. */
  readonly restore?: ((runner: QueryRunner) => Promise<void>) | undefined;
}

/** Begins a transaction. When that fails nothing stays open, and its error is what is thrown. */
export async function beginTransaction(
  source: DataSource,
  { isolation, connect, afterBegin: first, restore }: BeginOptions,
): Promise<OpenTransaction> {
  const runner = source.createQueryRunner();
  await connect?.(runner);
  let hasBegun = false;
  const close = async (): Promise<void> => {
    // Without a connection, or on one that is gone, there is nothing to restore.
    if (hasBegun && !runner.isReleased) await restore?.(runner).catch(() => undefined);
    await runner.release();
  };
  try {
    await runner.startTransaction(isolation);
    hasBegun = true;
    await first(runner);
    return { runner, close };
  } catch (error) {
    await rollBack(runner);
    await close();
    throw error;
  }
}

/**
 * Runs `work` in the transaction and commits it by `commit`. Whatever fails rolls back, and is thrown as it is.
 */
export async function runAndCommit<T>(
  { runner, close }: OpenTransaction,
  work: (manager: EntityManager) => Promise<T>,
  commit: (runner: QueryRunner) => Promise<void>,
): Promise<T> {
  const statements = new QueryMonitor(runner);
  try {
    const result = await work(runner.manager);
    statements.end();
    statements.assertOpen();
    await commit(runner);
    if (runner.isTransactionActive) throw leftOpen();
    return result;
  } catch (error) {
    statements.end();
    await rollBack(runner);
    throw error;
  } finally {
    await close();
  }
}

type Send = (sql: string) => Promise<unknown>;

/** Commits through TypeORM, but lets `commit` send the COMMIT statement. Subscribers are notified once, even if `commit` retries. */
export async function commitWith(runner: QueryRunner, commit: (send: Send) => Promise<unknown>): Promise<void> {
  const query = runner.query.bind(runner) as (...args: unknown[]) => Promise<unknown>;
  const sending = (sql: unknown, ...rest: unknown[]): Promise<unknown> =>
    sql === 'COMMIT' ? commit((text) => query(text, ...rest)) : query(sql, ...rest);
  await Object.assign(runner, { query: sending }).commitTransaction();
}

/** Never fails: what made it necessary is what has to be told. */
async function rollBack(runner: QueryRunner): Promise<void> {
  try {
    // One call ends one of those that are nested.
    while (runner.isTransactionActive && !runner.isReleased) await runner.rollbackTransaction();
  } catch {
    // A subscriber may have thrown before the statement was sent: the connection must not go back with it open.
    await runner.query('ROLLBACK').catch(() => hangUp(runner));
  }
}

/** A driver can give up on a statement and leave the connection as it is. Then nobody else may have it. */
async function hangUp(runner: QueryRunner): Promise<void> {
  const connection = (await runner.connect().catch(() => undefined)) as
    | { destroy?(): unknown; end?(): unknown }
    | undefined;
  if (connection?.destroy) connection.destroy();
  else await connection?.end?.();
}

/** Its COMMIT would end the nested one only. */
function leftOpen(): LockUsageError {
  return new LockUsageError(
    'A nested transaction was still open when the work had ended, so nothing was committed. Put `await` before it.',
  );
}
