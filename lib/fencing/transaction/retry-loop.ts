import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { Lease } from '../../core/lease/lease.js';
import { backOff } from '../../sql-common/back-off.js';
import { diagnoseFenceError, toFenceError } from '../check/fence.diagnosis.js';
import { quoteFenceTable } from '../check/fence.options.js';
import { TransactionAttempt } from './attempt.js';
import type { Callback } from './callback.runner.js';
import type { AdaptedClient } from './client/client-adapter.js';
import { detectDialect } from './dialect/dialect.detector.js';
import type { Dialect } from './dialect/dialects.js';
import type { FencedTransactionOptions } from './client/transaction-client.js';
import { getErrorContext, getTimeoutMs, hasTimeLeft, listFences } from './transaction-leases.js';
import { isClosedConnection, toLostError } from './transaction.errors.js';
import { getStrictMode } from '../check/to-fencing-tokens.js';

/** Runs the fencing check and `work` in one transaction. Starts again after a conflict, unless `work` has been called. */
export async function runFenced<Tx, T>(
  adapted: AdaptedClient<Tx>,
  lease: Lease | LeaseSet,
  options: FencedTransactionOptions,
  work: Callback<Tx, T>,
  onCommit: () => void,
): Promise<T> {
  const { decodeError } = adapted.adapter;
  const toLockError = (error: unknown, { engine }: Pick<Dialect, 'engine'>): unknown =>
    (isClosedConnection(decodeError(error)) ? toLostError(lease, error) : undefined) ??
    toFenceError(error, { engine, table: options.table }, getErrorContext(lease), decodeError(error));
  const dialect = await detectDialect(adapted).catch((error: unknown) => {
    // The engine is still unknown, but only the errors of MySQL have an SQL state next to their code.
    throw toLockError(error, { engine: decodeError(error).sqlState === undefined ? 'postgres' : 'mysql' });
  });
  getStrictMode(lease)?.checkFindings(adapted.client.client);
  const table = quoteFenceTable({ engine: dialect.engine, table: options.table });

  for (let attempt = 1; ; attempt++) {
    const statements = dialect.createStatements(table, listFences(lease, options.tick), getTimeoutMs(lease));
    const transaction = new TransactionAttempt(adapted, dialect, statements, lease, work);

    try {
      return await transaction.execute(onCommit);
    } catch (error) {
      if (transaction.hasPassedCheck) throw error;
      const isConflict = diagnoseFenceError(dialect.engine, decodeError(error)).kind === 'conflict';
      if (!isConflict || !hasTimeLeft(lease)) throw toLockError(error, dialect);
    }

    await backOff(attempt);
  }
}
