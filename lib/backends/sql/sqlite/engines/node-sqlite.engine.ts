import type { SqliteEngine, SqliteStatement, SqliteValue } from './sqlite.handle.js';

/** The subset of `node:sqlite` that the backend uses. */
interface NodeSqlite {
  readonly DatabaseSync: new (file: string) => {
    prepare(sql: string): {
      all(...values: readonly SqliteValue[]): readonly object[];
      run(...values: readonly SqliteValue[]): { readonly changes: number };
    };
    exec(sql: string): void;
    close(): void;
  };
}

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

/**
 * Loads the engine that is built into Node 22.13 and later. Returns `undefined` if this version of Node does not have
 * it.
 */
export function nodeSqlite(): SqliteEngine | undefined {
  // Unlike `import`, `getBuiltinModule` does not throw for a missing module, and bundlers ignore it. Node 20.19
  // supports it.
  const { DatabaseSync } = (process.getBuiltinModule('node:sqlite') ?? {}) as Partial<NodeSqlite>;
  if (DatabaseSync === undefined) return undefined;

  return (file) => {
    const database = withErrorCode(() => new DatabaseSync(file));
    return {
      prepare: (sql): SqliteStatement => {
        const statement = withErrorCode(() => database.prepare(sql));
        return {
          // Node 22 can only return rows as objects. Their properties are in column order.
          all: (...values) =>
            withErrorCode(() => statement.all(...values).map((row) => Object.values(row) as SqliteValue[])),
          run: (...values) => withErrorCode(() => statement.run(...values)),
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
