import type { Methods } from '../../../transaction/client/transaction-client.js';
import { createLateQueryError } from '../../../transaction/transaction.errors.js';
import type { OpenTransaction } from '../transaction.js';

/**
 * Sends the `SELECT 1` of keep-alive.ts straight to the connection of pg or mysql2. Through a query runner, that
 * statement would fail a transaction in which another runner has a savepoint or a stream open.
 */
export async function sendDirectly({ monitor, connection, postgres }: OpenTransaction, sql: string): Promise<unknown> {
  if (monitor.runner.isReleased) throw createLateQueryError();
  const driver = connection as Methods<'query', unknown>;
  if (postgres) return await driver.query(sql);
  return await new Promise((resolve, reject) => {
    driver.query(sql, (error: Error | null, rows: unknown) => (error ? reject(error) : resolve(rows)));
  });
}
