/** An open file, the same for every engine. */
export interface SqliteHandle {
  prepare(sql: string): SqliteStatement;
  exec(sql: string): unknown;
  close(): void;
}

/** What it has answered is committed, and where it fails it leaves nothing behind. */
export interface SqliteStatement {
  /** Rows as arrays. Runs to the end: a COMMIT that fails behind the first row must not go unheard. */
  all(...values: readonly SqliteValue[]): SqliteValue[][];
  run(...values: readonly SqliteValue[]): { readonly changes: number };
}

export type SqliteValue = string | number | null;

/** Opens a file by one engine: a library with SQLite in it. */
export type SqliteEngine = (file: string) => SqliteHandle;
