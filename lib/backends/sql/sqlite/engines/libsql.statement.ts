import type { DriverConnection } from './sqlite.driver.js';
import type { SqliteStatement } from './sqlite.handle.js';

/** Only its connections can be replicas, which are synchronised. */
export function isLibsql(connection: DriverConnection): boolean {
  return 'sync' in connection;
}

/**
 * A statement that finds the file busy stays half done in libsql, and until it is run again nothing that this connection
 * writes is committed. So the write lock is taken before it, by `exec`, which leaves nothing behind.
 */
export function wrapLibsqlStatement(
  connection: DriverConnection,
  statement: SqliteStatement,
  sql: string,
): SqliteStatement {
  if (/^SELECT\b/.test(sql)) return statement;
  const locked = <T>(work: () => T): T => {
    connection.exec('BEGIN IMMEDIATE');
    try {
      const result = work();
      connection.exec('COMMIT');
      return result;
    } catch (error) {
      if (connection.inTransaction) connection.exec('ROLLBACK');
      throw error;
    }
  };
  return {
    all: (...values) => locked(() => statement.all(...values)),
    run: (...values) => locked(() => statement.run(...values)),
  };
}
