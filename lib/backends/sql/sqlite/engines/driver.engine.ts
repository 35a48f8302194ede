import { isLibsql, wrapLibsqlStatement } from './libsql.statement.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine, SqliteStatement } from './sqlite.handle.js';

/** What a driver needs besides the file. */
export interface SqliteDriverOptions {
  /** Where the native part of better-sqlite3 is. */
  readonly nativeBinding?: string | undefined;
  /** Of an encrypted file. */
  readonly key?: string | undefined;
}

/** The engine that a driver has in it. */
export function createDriverEngine(
  driver: SqliteDriver,
  { nativeBinding, key }: SqliteDriverOptions = {},
): SqliteEngine {
  return (file) => {
    const connection = new driver(file, { nativeBinding });
    // Before anything else is said to it.
    if (key !== undefined) connection.exec(`PRAGMA key = ${JSON.stringify(key)}`);
    return {
      prepare: (sql) => {
        const prepared = connection.prepare(sql);
        if (prepared.reader) prepared.raw();
        const statement = prepared as SqliteStatement;
        return isLibsql(connection) ? wrapLibsqlStatement(connection, statement, sql) : statement;
      },
      exec: (sql) => connection.exec(sql),
      close: () => {
        connection.close();
      },
    };
  };
}
