import { isLibsql, wrapLibsqlStatement } from './libsql.statement.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine, SqliteStatement } from './sqlite.handle.js';

/** Driver-specific options for opening a file. */
export interface SqliteDriverOptions {
  /** The path of the native addon of better-sqlite3. */
  readonly nativeBinding?: string | undefined;
  /** The encryption key, if the file is encrypted. */
  readonly key?: string | undefined;
}

/** Adapts better-sqlite3, or a driver with the same API, to {@link SqliteEngine}. */
export function createDriverEngine(
  driver: SqliteDriver,
  { nativeBinding, key }: SqliteDriverOptions = {},
): SqliteEngine {
  return (file) => {
    const connection = new driver(file, { nativeBinding });
    // The encryption key must be set before any other statement. It is quoted as TypeORM quotes it, so that both open a
    // shared file with the same key.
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
