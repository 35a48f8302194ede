// Lets `guard()` detect that it runs outside a transaction, where its check protects nothing. It has only the
// application's `execute` function, so each answer is a row count or an error.

import type { FenceExecutor } from './executor.js';
import type { Statement } from './statement.js';

/**
 * Returns a copy of the successful statement `raise` that affects its row only inside a transaction. There, the first
 * write has assigned a transaction ID. Outside one, each statement starts without an ID.
 */
export function createPostgresProbe(raise: Statement): Statement {
  return { ...raise, sql: `${raise.sql} AND txid_current_if_assigned() IS NOT NULL` };
}

/**
 * These statements answer by failing, which does not abort a transaction on MySQL or MariaDB. Call this before the
 * fencing check, so that the check reports any other cause of a failure, such as a lost connection.
 */
export async function isOutsideMysqlTransaction(execute: FenceExecutor): Promise<boolean> {
  const succeeds = async (sql: string): Promise<boolean> => {
    try {
      await execute(sql, []);
      return true;
    } catch {
      return false;
    }
  };

  // Outside a transaction, a savepoint ends with its statement.
  if (await succeeds('SAVEPOINT nestjs_locked')) return !(await succeeds('RELEASE SAVEPOINT nestjs_locked'));
  // MySQL cannot prepare SAVEPOINT. This assignment changes nothing, but is refused in a transaction. The invalid value
  // 2 also makes it fail if autocommit is off, because the check then starts a transaction.
  return await succeeds('SET @@transaction_read_only = IF(@@autocommit, @@transaction_read_only, 2)');
}
