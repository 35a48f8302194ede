import type * as NodeSqlite from 'node:sqlite';
import type { SqliteEngine, SqliteStatement, SqliteValue } from './sqlite.handle.js';

/**
 * The names of SQLite's primary result codes. Other drivers report the name, but `node:sqlite` reports only the number.
 */
const RESULT_CODE_NAMES: Readonly<Record<number, string>> = {
  3: 'SQLITE_PERM',
  5: 'SQLITE_BUSY',
  6: 'SQLITE_LOCKED',
  8: 'SQLITE_READONLY',
  10: 'SQLITE_IOERR',
  11: 'SQLITE_CORRUPT',
  13: 'SQLITE_FULL',
  14: 'SQLITE_CANTOPEN',
  26: 'SQLITE_NOTADB',
};

/** Loads Node's own engine. Returns `undefined` if it is missing, as with `--no-experimental-sqlite`. */
export function nodeSqlite(): SqliteEngine | undefined {
  // Unlike `import`, `getBuiltinModule` does not throw for a missing module, and bundlers ignore it.
  const sqlite = process.getBuiltinModule('node:sqlite') as typeof NodeSqlite | undefined;
  if (sqlite === undefined) return undefined;

  return (file) => {
    const database = withErrorCode(() => new sqlite.DatabaseSync(file, { returnArrays: true }));
    return {
      prepare: (sql): SqliteStatement => {
        const statement = withErrorCode(() => database.prepare(sql));
        return {
          // The types of Node do not reflect `returnArrays`.
          all: (...values) => withErrorCode(() => statement.all(...values) as unknown as SqliteValue[][]),
          run: (...values) => withErrorCode(() => ({ changes: Number(statement.run(...values).changes) })),
        };
      },
      exec: (sql) => {
        withErrorCode(() => {
          database.exec(sql);
        });
      },
      close: () => {
        database.close();
      },
    };
  };
}

/** Runs `action`. If it throws a SQLite error, sets the error's `code` to the name of the result code. */
function withErrorCode<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    const { errcode } = Object(error) as { errcode?: number };

    // The low byte of an extended result code is the primary result code.
    if (errcode !== undefined) {
      Object.assign(error as Error, { code: RESULT_CODE_NAMES[errcode & 0xff] ?? 'SQLITE_ERROR' });
    }

    throw error;
  }
}
