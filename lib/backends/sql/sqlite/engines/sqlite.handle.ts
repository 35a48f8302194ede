/** An open SQLite file, with the same interface for every engine. */
export interface SqliteHandle {
  prepare(sql: string): SqliteStatement;
  exec(sql: string): unknown;
  close(): void;
}

/**
 * A prepared statement. If a call returns, its changes are committed. If a call throws, it leaves no transaction open.
 */
export interface SqliteStatement {
  /**
   * Returns all rows as arrays. It runs the statement to completion, so a commit that fails after the first row still
   * throws.
   */
  all(...values: readonly SqliteValue[]): SqliteValue[][];
  run(...values: readonly SqliteValue[]): { readonly changes: number };
}

export type SqliteValue = string | number | null;

/** Opens a file with one particular SQLite library. */
export type SqliteEngine = (file: string) => SqliteHandle;
