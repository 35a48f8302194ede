import { LockUsageError } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import { backOff } from '../../sql-common/back-off.js';
import { diagnoseFenceError, findTableProblem, toFenceError } from '../check/fence.diagnosis.js';
import { quoteFenceTable } from '../check/fence.options.js';
import { isClosedConnection, toLostError } from './transaction.errors.js';
import { getErrorContext, getTimeoutMs, hasTimeLeft, listFences } from './transaction-leases.js';
import { findDriverError } from '../check/result-rows.js';
import { detectDialect } from './dialect.detector.js';
import type { Dialect } from './dialects.js';
import { SqlTransaction } from './attempt.js';
import { type FencedTransactionOptions, queryOutside, type TransactionClient } from './transaction-client.js';

/** Runs the fencing check and `work` in one transaction. Starts again after a conflict, unless `work` has been called. */
export async function runFenced<Tx, T>(
  client: TransactionClient<Tx>,
  lease: Lease | LeaseSet,
  options: FencedTransactionOptions,
  work: (tx: Tx) => Promise<T>,
): Promise<T> {
  const toLockError = (error: unknown, { engine }: Pick<Dialect, 'engine'>): unknown =>
    (isClosedConnection(findDriverError(error)) ? toLostError(lease, error) : undefined) ??
    toFenceError(error, { engine, table: options.table }, getErrorContext(lease), findDriverError(error));
  const dialect = await detectDialect(client).catch((error: unknown) => {
    // The engine is still unknown, but only the errors of mysql2 have an SQL state next to their code.
    throw toLockError(error, { engine: findDriverError(error).sqlState === undefined ? 'postgres' : 'mysql' });
  });
  const table = quoteFenceTable({ engine: dialect.engine, table: options.table });

  for (let attempt = 1; ; attempt++) {
    const statements = dialect.createStatements(table, listFences(lease, options.tick), getTimeoutMs(lease));
    const transaction = new SqlTransaction(client, dialect.engine, statements, lease, work);
    try {
      return await transaction.execute();
    } catch (error) {
      if (transaction.hasPassedCheck) throw error;
      const isConflict = diagnoseFenceError(dialect.engine, findDriverError(error)).kind === 'conflict';
      if (!isConflict || !hasTimeLeft(lease)) throw toLockError(error, dialect);
    }
    await backOff(attempt);
  }
}

/** Returns why fenced transactions will fail, or `undefined` if they will not, or if the database is unreachable. */
export async function findFenceTableProblem(client: TransactionClient): Promise<string | undefined> {
  try {
    const { engine } = await detectDialect(client);
    return await findTableProblem({ engine }, (sql) => queryOutside(client, sql), findDriverError);
  } catch (error) {
    return error instanceof LockUsageError ? error.message : undefined;
  }
}
