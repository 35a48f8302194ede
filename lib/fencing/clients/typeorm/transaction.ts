import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import { runWithoutCaller } from '../../../core/util/current-caller.js';
import type { SqlEngine } from '../../../sql-common/engine.js';
import { warnAfterCommit } from '../../transaction/transaction.errors.js';
import { guardAgainstDeadlock } from './deadlock.guard.js';
import { deferBegin, isBeginObserved } from './deferred-begin.js';
import { queueQueries } from './joining/pg.queue.js';
import { closeOnDestroy } from './postgres.shutdown.js';
import { QueryMonitor, type SendCommit } from './query.monitor.js';

/** A transaction isolation level. Ignored on SQLite, where transactions are always serializable. */
export type Isolation = 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';

/** Options of `fencedTransaction()`. */
export interface FencedTransactionOptions {
  /** Defaults to the level of the DataSource or the server. SQLite's transactions are always serializable. */
  readonly isolation?: Isolation | undefined;
  /** The name of the fence table. Defaults to `nestjs_locked_fences`. */
  readonly table?: string | undefined;
  /**
   * The value of `currentTick()` in a job with `once: 'tick'`. Only one transaction per tick can commit, so the job
   * takes effect exactly once, even if its process dies right after COMMIT. `transaction: true` sets this option
   * automatically.
   */
  readonly tick?: Date | undefined;
  /**
   * Whether MySQL rolls the transaction back if it stays idle for longer than the lease length, as PostgreSQL and MariaDB
   * always do. Without it, a paused holder blocks the next one until it resumes. Default: `false`.
   */
  readonly mysqlIdleTimeout?: boolean | undefined;
  /**
   * Whether the callback's other queries on this DataSource also run in the transaction: those of repositories, query
   * builders, Active Record and `dataSource.query()`. Nested transactions become savepoints. Default: `false`.
   */
  readonly joinRepositories?: boolean | undefined;
}

/** An open transaction with exclusive use of its connection. */
export interface OpenTransaction {
  readonly runner: QueryRunner;
  /** Releases the connection. Call it once, after COMMIT or ROLLBACK. */
  readonly close: () => Promise<void>;
}

interface BeginOptions {
  readonly isolation?: Isolation | undefined;
  /** Obtains the connection before BEGIN. If it fails, it must not leave a connection checked out. */
  readonly connect?: ((runner: QueryRunner) => Promise<void>) | undefined;
  /** Whether `afterBegin` can send the statements that begin the transaction together with its own. */
  readonly sendsOpening?: boolean | undefined;
  /** Runs as the first step inside the transaction. It must send `opening` first. */
  readonly afterBegin: (runner: QueryRunner, opening: readonly string[]) => Promise<void>;
  /** Runs in the background after the transaction has ended, before the connection is released. */
  readonly restore?: ((runner: QueryRunner) => Promise<void>) | undefined;
}

/** Begins a transaction. On failure, rolls back, releases the connection and rethrows the original error. */
export async function beginTransaction(
  source: DataSource,
  { isolation, connect, sendsOpening = false, afterBegin, restore }: BeginOptions,
): Promise<OpenTransaction> {
  // The caller may be a task of an earlier transaction, whose writes on the pool cause a warning.
  const runner = runWithoutCaller(() => source.createQueryRunner());
  const connecting = connect?.(runner);
  const stopWatching =
    source.options.type === 'postgres' ? await closeOnDestroy(source.driver, runner, connecting) : undefined;
  await connecting;
  let hasBegun = false;
  const close = async (): Promise<void> => {
    stopWatching?.();
    // There is nothing to restore if the transaction never began or the connection is already gone.
    if (!restore || !hasBegun || runner.isReleased) {
      await runner.release();
      return;
    }
    // The outcome is known, so the caller does not fail with this, and normally does not wait for it.
    const releasing = Promise.allSettled([restoreAndRelease(runner, restore(runner))]);
    if (limitsWaiting(source)) await releasing;
  };
  try {
    const start = (): Promise<void> => runner.startTransaction(isolation);
    let opening: string[] = [];
    if (sendsOpening && !isBeginObserved(source, runner)) opening = await deferBegin(runner, start);
    else await start();
    hasBegun = true;
    await afterBegin(runner, opening);
    return { runner, close };
  } catch (error) {
    await rollBack(runner);
    await close();
    throw error;
  }
}

/** Whether the pool of mysql2 could refuse the caller's next query while the connection is being restored. */
function limitsWaiting({ options }: DataSource): boolean {
  const { waitForConnections = true, queueLimit = 0 } = Object(options.extra) as Record<string, unknown>;
  return waitForConnections !== true || queueLimit !== 0;
}

/** Returns the connection to the pool once its session is restored. Closes it if that fails. */
async function restoreAndRelease(runner: QueryRunner, restoring: Promise<void>): Promise<void> {
  // Code that has kept the runner must not stream on it or release it in the meantime.
  Object.assign(runner, { isReleased: true });
  await restoring.catch(() => destroyConnection(runner));
  await Object.assign(runner, { isReleased: false }).release();
}

/** How to end a transaction. */
interface CommitOptions {
  readonly engine: SqlEngine;
  readonly sendCommit: SendCommit;
  /** Set for a fenced transaction. It runs before TypeORM's subscribers, and throws if the lease has ended. */
  readonly assertHeld?: () => void;
  /** Whether repositories join the transaction. */
  readonly joins?: boolean;
}

/**
 * Runs `work` in the transaction, and commits. Any error before the commit causes a rollback and is rethrown unchanged.
 * A fenced transaction does not report a failure once it has committed.
 */
export async function runAndCommit<T>(
  { runner, close }: OpenTransaction,
  work: (manager: EntityManager) => Promise<T>,
  { engine, sendCommit, assertHeld, joins = false }: CommitOptions,
): Promise<T> {
  const monitor = new QueryMonitor(runner, assertHeld && engine);
  let hasSucceeded = false;
  let removeGuard: (() => Promise<unknown>) | undefined;
  try {
    if (engine === 'mysql' || engine === 'mariadb')
      removeGuard = guardAgainstDeadlock(Object(await runner.connect()) as object);
    if (engine === 'postgres' && joins) removeGuard = queueQueries((await runner.connect()) as object);
    const result = await work(runner.manager);
    await monitor.endCallback('before commit');
    monitor.assertOpen();
    assertHeld?.();
    await monitor.commit(sendCommit).catch((error: unknown) => {
      if (!assertHeld || monitor.outcome !== 'committed') throw error;
      warnAfterCommit(error);
    });
    if (runner.isTransactionActive && monitor.outcome !== 'committed') throw createNestedTransactionError();
    hasSucceeded = true;
    return result;
  } finally {
    await monitor.endCallback('rollback');
    await removeGuard?.();
    await monitor.end(async () => {
      // A subscriber may have begun another transaction after the commit. If one prevents a nested transaction from
      // starting, TypeORM forgets the outer one.
      const isForgotten = !hasSucceeded && !monitor.outcome && !runner.isTransactionActive;
      await rollBack(runner);
      if (isForgotten && !runner.isReleased) await forceRollBack(runner);
    });
    // A rollback subscriber may have left a transaction running too.
    await monitor.endCallback('rollback');
    if (runner.isTransactionActive && !runner.isReleased) await monitor.end(() => forceRollBack(runner));
    monitor.allowRelease();
    await close();
  }
}

/** Rolls back and ignores failures, so that the caller can report the error that caused the rollback. */
async function rollBack(runner: QueryRunner): Promise<void> {
  try {
    // Each call ends only one level of nested transactions.
    while (runner.isTransactionActive && !runner.isReleased) await runner.rollbackTransaction();
  } catch {
    // A subscriber may have thrown before ROLLBACK was sent.
    await forceRollBack(runner);
  }
}

/** The connection must not return to the pool with an open transaction. */
async function forceRollBack(runner: QueryRunner): Promise<void> {
  await runner.query('ROLLBACK').catch(() => destroyConnection(runner));
}

/**
 * Closes a connection that could not be rolled back or restored, so that the pool does not reuse it. A driver can time
 * out a statement and still leave the connection open.
 */
async function destroyConnection(runner: QueryRunner): Promise<void> {
  const connection = (await runner.connect().catch(() => undefined)) as
    | { destroy?(): unknown; end?(): unknown }
    | undefined;
  if (connection?.destroy) connection.destroy();
  else await connection?.end?.();
}

/** With a nested transaction still open, TypeORM's commit ends only the nested one. */
function createNestedTransactionError(): LockUsageError {
  return new LockUsageError(
    'A nested transaction was still open when the transaction callback returned, so nothing was committed. Add `await` to the nested transaction.',
  );
}
