import { hash } from 'node:crypto';
import { systemClock } from '../../../core/util/clock.js';
import type { SentAt } from '../table/lock-table.js';
import type { Columns, Params, Statement } from '../table/statement.js';

/** The subset of a pg pool that the backend uses. */
export interface PgPool {
  readonly options: object;
  /** The pool's client class. A new instance is not connected yet. */
  readonly Client: new (options: object) => PgClient;
  connect(callback: (error: Error | undefined, client: PooledClient | undefined) => void): void;
  on(event: 'error', listener: () => void): unknown;
  end(): Promise<void>;
}

interface PooledClient {
  query(query: PgQuery): Promise<PgResult>;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  /** Returns the client to the pool. If `error` is set, the pool discards the client. */
  release(error?: unknown): void;
}

export interface PgClient {
  readonly user?: string | undefined;
  /** A string, or a function that pg calls on each connect. */
  password?: unknown;
  readonly ssl: unknown;
  connect(): Promise<unknown>;
  query(query: PgQuery | string): Promise<PgResult>;
  on(event: 'error' | 'end', listener: () => void): unknown;
  on(event: 'notification', listener: (message: { readonly payload?: string | undefined }) => void): unknown;
  /** Allows the process to exit while the connection is open. */
  unref(): void;
  end(): Promise<void>;
}

export interface PgQuery {
  readonly name?: string | undefined;
  readonly text: string;
  readonly values?: readonly unknown[] | undefined;
  readonly rowMode?: 'array';
}

export interface PgResult {
  readonly rows: readonly (readonly unknown[])[];
  readonly rowCount: number | null;
}

export interface TimedResult<Row> {
  readonly rows: readonly Row[];
  readonly rowCount: number | null;
  readonly sent: SentAt;
}

/**
 * SQLSTATEs that mean that named prepared statements are unreliable. Behind a pooler, the server connection may not
 * have the statement (26000), or may have it already (42P05). A change to the table can also invalidate the cached plan
 * (0A000).
 */
const PREPARED_STATEMENT_ERRORS = new Set(['26000', '42P05', '0A000']);

/**
 * Prepares each statement once per connection. The statement name is a hash of the SQL, because poolers share
 * connections between processes. If a named statement proves unreliable, all later statements are sent unnamed.
 */
export class PreparedStatements {
  readonly #names = new Map<Statement, string>();
  #usesNamedStatements = true;

  constructor(private readonly pool: PgPool) {}

  async run<P extends string, C extends string>(
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
  ): Promise<TimedResult<Columns<C>>> {
    const name = this.#usesNamedStatements ? this.#getName(statement) : undefined;
    try {
      const { rows, rowCount, sent } = await sendQuery(this.pool, {
        name,
        text: statement.text,
        values: statement.bind(params),
      });
      return { rows: rows.map(statement.read), rowCount, sent };
    } catch (error) {
      if (name === undefined || !PREPARED_STATEMENT_ERRORS.has(String((Object(error) as { code?: unknown }).code)))
        throw error;
      this.#usesNamedStatements = false;
      return await this.run(statement, params);
    }
  }

  #getName(statement: Statement): string {
    let name = this.#names.get(statement);
    if (name === undefined)
      this.#names.set(statement, (name = `nestjs_locked_${hash('sha256', statement.text).slice(0, 24)}`));
    return name;
  }
}

/**
 * Runs a query like `pool.query`, but also returns the time at which it got a connection. Rows are returned as arrays.
 */
export async function sendQuery(
  pool: PgPool,
  query: Omit<PgQuery, 'rowMode'>,
): Promise<TimedResult<readonly unknown[]>> {
  const client = await checkOutClient(pool);
  const sent = systemClock.mono();
  let failure: unknown;
  try {
    // Object spread is avoided here, because it is slow in Node 20.
    const { rows, rowCount } = await client.query({
      name: query.name,
      text: query.text,
      values: query.values,
      rowMode: 'array',
    });
    return { rows, rowCount, sent };
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    client.off('error', ignoreError);
    client.release(failure);
  }
}

/**
 * Checks out a client and attaches an error listener synchronously. The server's termination message can arrive
 * together with its ready message, and an unhandled `error` event would crash the process.
 */
function checkOutClient(pool: PgPool): Promise<PooledClient> {
  return new Promise((resolve, reject) => {
    pool.connect((error, client) => {
      client?.on('error', ignoreError);
      if (client) resolve(client);
      else reject(error ?? new Error('The pg pool returned neither a client nor an error.'));
    });
  });
}

/** The `error` event of a broken connection can be ignored, because pg also rejects the statement with that error. */
function ignoreError(): void {}
