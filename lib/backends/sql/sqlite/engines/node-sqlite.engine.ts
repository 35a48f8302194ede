import type { SqliteEngine, SqliteStatement, SqliteValue } from './sqlite.handle.js';

/** The part of `node:sqlite` that locks use. */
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

/** SQLite's own names of its primary errors. Other drivers say them; Node says the number only. */
const NAMES: Readonly<Record<number, string>> = {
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

/** The engine in Node itself, from 22.13 on. `undefined`: this Node has none. */
export function nodeSqlite(): SqliteEngine | undefined {
  // Unlike an `import`, it does not fail where there is none, and bundlers leave it as it is. Node 20.19 has it.
  const { DatabaseSync } = (process.getBuiltinModule('node:sqlite') ?? {}) as Partial<NodeSqlite>;
  if (DatabaseSync === undefined) return undefined;
  return (file) => {
    const database = named(() => new DatabaseSync(file));
    return {
      prepare: (sql): SqliteStatement => {
        const statement = named(() => database.prepare(sql));
        return {
          // Rows are objects with the columns in their order; Node 22 cannot give arrays yet.
          all: (...values) => named(() => statement.all(...values).map((row) => Object.values(row) as SqliteValue[])),
          run: (...values) => named(() => statement.run(...values)),
        };
      },
      exec: (sql) => {
        named(() => {
          database.exec(sql);
        });
      },
      close: () => {
        database.close();
      },
    };
  };
}

/** Gives an error the name that SQLite has for it. */
function named<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    const { errcode } = Object(error) as { errcode?: number };
    // The low byte is the primary error.
    if (errcode !== undefined) Object.assign(error as Error, { code: NAMES[errcode & 0xff] ?? 'SQLITE_ERROR' });
    throw error;
  }
}
