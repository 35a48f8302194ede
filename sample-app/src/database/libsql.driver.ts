import { isArrayBuffer } from 'node:util/types';
import Database from 'libsql';

/** Statements that cannot be wrapped in a transaction. */
const CONTROL_STATEMENT = /^\s*(BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|PRAGMA|VACUUM|ATTACH|DETACH)\b/i;

/**
 * A SQLite driver for TypeORM. libsql has the API of better-sqlite3, and needs no compiler to install.
 *
 * In libsql 0.5, a prepared statement that fails with SQLITE_BUSY stays active. The connection then reads stale data,
 * and its later writes succeed without being committed. `exec()` does not have this bug, so this class uses it to take
 * the write lock before each write.
 *
 * libsql also takes a lone object for named parameters: `null` throws, and a Buffer aborts the process. This class
 * therefore passes the values as one array.
 */
export class LibsqlDriver extends Database {
  override prepare<Values extends object>(sql: string): Database.Statement<Values> {
    const statement = super.prepare(sql);
    // TypeORM calls all() if a statement returns rows, and run() otherwise.
    const all = statement.all.bind(statement);
    const run = statement.run.bind(statement);
    const isWrite = /\bRETURNING\b/i.test(sql);
    statement.all = (...values) => (isWrite ? this.withWriteLock(() => all(values)) : all(values)).map(convertBlobs);

    statement.run = (...values) => {
      if (!CONTROL_STATEMENT.test(sql)) return this.withWriteLock(() => run(values));
      if (values.length > 0) throw new Error('This statement cannot have parameters, because it runs with exec().');
      this.exec(sql);
      return { changes: 0, lastInsertRowid: 0 };
    };

    return statement as Database.Statement<Values>;
  }

  private withWriteLock<T>(write: () => T): T {
    const isAutocommit = !this.inTransaction;
    // TypeORM's BEGIN takes no lock. This pragma takes it within a transaction, and changes no data.
    this.exec(isAutocommit ? 'BEGIN IMMEDIATE' : 'PRAGMA incremental_vacuum');

    try {
      const result = write();
      if (isAutocommit) this.exec('COMMIT');
      return result;
    } catch (error) {
      if (isAutocommit) this.rollBack();
      throw error;
    }
  }

  private rollBack(): void {
    // After some errors, SQLite has already rolled back.
    if (this.inTransaction) this.exec('ROLLBACK');
  }
}

/** libsql returns a blob as an ArrayBuffer, but TypeORM expects a Buffer. */
function convertBlobs(row: unknown): unknown {
  const columns = row as Record<string, unknown>;
  for (const [name, value] of Object.entries(columns)) if (isArrayBuffer(value)) columns[name] = Buffer.from(value);
  return row;
}

export function isBusy(error: unknown): boolean {
  return error instanceof Database.SqliteError && error.code.startsWith('SQLITE_BUSY');
}
