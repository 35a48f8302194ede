export interface Statement {
  /** The name of the prepared statement on PostgreSQL. mysql2 caches statements by their text. */
  readonly name: string;
  /** The SQL, with `?` as the placeholder for each value. */
  readonly text: string;
}

/** A connection that is reserved for one caller until it is released. */
export interface Session {
  run(statement: Statement, values?: readonly unknown[]): Promise<unknown>;
  release(): void;
}

/** A minimal driver wrapper. Each statement is prepared once per connection, and then takes one round trip. */
export interface Database {
  /** Runs the statement on any free connection. */
  run(statement: Statement, values?: readonly unknown[]): Promise<unknown>;
  borrow(): Promise<Session>;
  close(): Promise<void>;
}

export interface DatabaseSettings {
  readonly url: string;
  /** The pool size. 1 means a single connection without a pool. */
  readonly connections: number;
  /** How long a statement may wait for a lock, in ms. */
  readonly lockWaitMs?: number;
}
