/**
 * The `Database` class of better-sqlite3, of a compatible build, or of libsql. TypeORM accepts it as the `driver`
 * option.
 */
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
  /** Whether the statement returns rows. */
  readonly reader: boolean;
  /** Makes the statement return rows as arrays. */
  raw(): unknown;
  all(...values: unknown[]): unknown[];
  run(...values: unknown[]): { readonly changes: number };
}
