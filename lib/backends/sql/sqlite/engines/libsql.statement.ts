import type { DriverConnection } from './sqlite.driver.js';
import type { SqliteStatement } from './sqlite.handle.js';

/** Detects libsql by its `sync` method for replicas, which other drivers do not have. */
export function isLibsql(connection: DriverConnection): boolean {
  return 'sync' in connection;
}

/**
 * Runs a write statement inside an explicit transaction.
 *
 * In libsql, a prepared statement that fails with SQLITE_BUSY stays active. Until that statement runs again, no write
 * on the connection is committed. To avoid this, the wrapper first takes the write lock with `exec`, which leaves no
 * active statement if it fails.
 */
export function wrapLibsqlStatement(
  connection: DriverConnection,
  statement: SqliteStatement,
  sql: string,
): SqliteStatement {
  if (/^SELECT\b/.test(sql)) return statement;

  const withWriteLock = <T>(action: () => T): T => {
    connection.exec('BEGIN IMMEDIATE');

    try {
      const result = action();
      connection.exec('COMMIT');
      return result;
    } catch (error) {
      if (connection.inTransaction) connection.exec('ROLLBACK');
      throw error;
    }
  };

  return {
    all: (...values) => withWriteLock(() => statement.all(...values)),
    run: (...values) => withWriteLock(() => statement.run(...values)),
  };
}
