import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { systemClock } from '../../../core/time/clock.js';
import { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { assertNoOpenTransaction, hasEnclosingTransaction, runInTransactionScope } from './current-transaction.js';
import { unwrapDataSource } from './data-source.js';
import { createEngineAdapter } from './engine.adapter.js';
import { connectFromPool } from './pool.js';
import { beginTransaction, runAndCommit } from './transaction.js';

/** How long a transaction waits for SQLite's write lock, which another process may hold. */
const WRITE_LOCK_TIMEOUT_MS = 10_000;

/**
 * Runs `work` in a transaction without a fencing check.
 *
 * On SQLite, it shares a queue with {@link fencedTransaction}: the transactions of one process run one at a time,
 * instead of nesting on TypeORM's single connection. It waits up to 10 seconds for other processes, without blocking
 * the event loop. On other engines it is an ordinary transaction.
 *
 * @returns the result of `work`, after COMMIT
 * @throws LockUsageError if a transaction of the same DataSource is already open, or the database is an in-memory
 * SQLite database
 * @throws any error from `work` or the database, unchanged
 */
export async function plainTransaction<T>(given: DataSource, work: (manager: EntityManager) => Promise<T>): Promise<T> {
  assertNoOpenTransaction(given);
  const dataSource = unwrapDataSource(given);
  const adapter = await createEngineAdapter(dataSource);
  const deadline = systemClock.mono() + WRITE_LOCK_TIMEOUT_MS;
  const mayWait = (): boolean => systemClock.mono() < deadline;
  // The enclosing transactions may hold all connections, and wait for this one.
  const needsTimeout = adapter.engine !== 'sqlite' && hasEnclosingTransaction();
  const connect = needsTimeout ? (runner: QueryRunner) => connectFromPool(runner, () => true, {}) : undefined;
  return await adapter.run(mayWait, async (source) =>
    runAndCommit(
      await beginTransaction(source, { connect, afterBegin: () => adapter.acquireWriteLock(mayWait) }),
      (manager) => UnitOfWork.exit(() => runInTransactionScope(dataSource, manager, work)),
      { engine: adapter.engine, sendCommit: (send) => adapter.commit(send, mayWait) },
    ),
  );
}
