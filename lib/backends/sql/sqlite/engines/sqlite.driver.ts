/** The class of better-sqlite3, of one of its several builds, or of libsql: what TypeORM calls a `driver`. */
export type SqliteDriver = new (
  file: string,
  options: { readonly nativeBinding?: string | undefined },
) => DriverConnection;

export interface DriverConnection {
  readonly inTransaction: boolean;
  prepare(sql: string): DriverStatement;
  exec(sql: string): unknown;
  close(): void;
}

export interface DriverStatement {
  /** Whether it answers rows. */
  readonly reader: boolean;
  /** Has it answer rows as arrays. */
  raw(): unknown;
  all(...values: unknown[]): unknown[];
  run(...values: unknown[]): { readonly changes: number };
}
