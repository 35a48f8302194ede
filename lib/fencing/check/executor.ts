import { LockUsageError } from '../../core/contract/errors.js';
import type { Statement } from './statement.js';

/**
 * Runs one SQL statement on the connection of the open transaction and returns the number of affected rows. `null`,
 * which some drivers return, counts as 0. `params` are in placeholder order.
 *
 * - mysql2: `async (sql, params) => (await connection.execute(sql, params))[0].affectedRows`
 * - Prisma: `(sql, params) => tx.$executeRawUnsafe(sql, ...params)`
 * - Knex: `async (sql, params) => (await trx.raw(sql, params)).rowCount`; on MySQL and MariaDB, `[0].affectedRows`
 * - MikroORM:
 *   `async (sql, params) => (await tx.getConnection().execute(sql, params, 'run', tx.getTransactionContext())).affectedRows`
 *
 * Knex, MikroORM and Drizzle need `placeholder: '?'`. For Drizzle, split the statement at each `?`, and join the parts and
 * parameters in its `sql` template.
 */
export type FenceExecutor = (sql: string, params: string[]) => Promise<number | null>;

/**
 * Wraps the user's executor and validates its results, because the fencing check relies on the row count.
 *
 * @throws LockUsageError from the returned function if the executor returns an invalid row count
 */
export function createStatementRunner(execute: FenceExecutor): (statement: Statement) => Promise<number> {
  return async ({ sql, params }) => {
    const affected: unknown = (await execute(sql, params.map(String))) ?? 0;
    if (typeof affected === 'number' && affected >= 0) return affected;
    throw new LockUsageError(
      'The `execute` function passed to guard() or resetFence() must return the number of affected rows, such as `rowCount` or `affectedRows`.',
    );
  };
}
