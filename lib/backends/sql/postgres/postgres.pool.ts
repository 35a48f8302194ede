import { hash } from 'node:crypto';
import { systemClock } from '../../../core/util/clock.js';
import type { SentAt } from '../table/lock-table.js';
import type { Columns, Params, Statement } from '../table/statement.js';

/** The part of pg's pool that locks use. */
export interface PgPool {
  readonly options: object;
  /** Makes connections with the pool's options, which are not yet connected. */
  readonly Client: new (options: object) => PgClient;
  connect(callback: (error: Error | undefined, client: PooledClient | undefined) => void): void;
  on(event: 'error', hear: () => void): unknown;
  end(): Promise<void>;
}

interface PooledClient {
  query(query: PgQuery): Promise<PgResult>;
  on(event: 'error', hear: () => void): unknown;
  off(event: 'error', hear: () => void): unknown;
  /** With an error: it is not used again. */
  release(error?: unknown): void;
}

export interface PgClient {
  readonly user?: string | undefined;
  /** A text, or a function that is asked at each connection. */
  password?: unknown;
  readonly ssl: unknown;
  connect(): Promise<unknown>;
  query(query: PgQuery | string): Promise<PgResult>;
  on(event: 'error' | 'end', hear: () => void): unknown;
  on(event: 'notification', hear: (message: { readonly payload?: string | undefined }) => void): unknown;
  /** Lets the process end although the connection is open. */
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

/** Behind a pooler the connection that knows a statement may be another's by now, or know it already; the table may have changed. */
const FORGOTTEN = new Set(['26000', '42P05', '0A000']);

/** Prepares each statement once per connection. Its name is a hash of its text, because poolers share connections between processes. */
export class PreparedStatements {
  readonly #names = new Map<Statement, string>();
  #prepares = true;

  constructor(private readonly pool: PgPool) {}

  async run<P extends string, C extends string>(
    statement: Statement<P, C>,
    params: Params<NoInfer<P>>,
  ): Promise<TimedResult<Columns<C>>> {
    const name = this.#prepares ? this.#nameOf(statement) : undefined;
    try {
      const { rows, rowCount, sent } = await sendQuery(this.pool, {
        name,
        text: statement.text,
        values: statement.bind(params),
      });
      return { rows: rows.map(statement.read), rowCount, sent };
    } catch (error) {
      if (name === undefined || !FORGOTTEN.has(String((Object(error) as { code?: unknown }).code))) throw error;
      this.#prepares = false;
      return await this.run(statement, params);
    }
  }

  #nameOf(statement: Statement): string {
    let name = this.#names.get(statement);
    if (name === undefined)
      this.#names.set(statement, (name = `nestjs_locked_${hash('sha256', statement.text).slice(0, 24)}`));
    return name;
  }
}

/** As the pool's own `query` does it, which does not tell when it had a connection. Rows come back as arrays. */
export async function sendQuery(
  pool: PgPool,
  query: Omit<PgQuery, 'rowMode'>,
): Promise<TimedResult<readonly unknown[]>> {
  const client = await clientOf(pool);
  const sent = systemClock.mono();
  let trouble: unknown;
  try {
    // No spread: it is slow in Node 20.
    const { rows, rowCount } = await client.query({
      name: query.name,
      text: query.text,
      values: query.values,
      rowMode: 'array',
    });
    return { rows, rowCount, sent };
  } catch (error) {
    trouble = error;
    throw error;
  } finally {
    client.off('error', ignore);
    client.release(trouble);
  }
}

/** Heard from the first moment: a server may say farewell in the same breath in which it says that it is ready. */
function clientOf(pool: PgPool): Promise<PooledClient> {
  return new Promise((resolve, reject) => {
    pool.connect((error, client) => {
      client?.on('error', ignore);
      if (client) resolve(client);
      else reject(error ?? new Error('The pool gave no connection.'));
    });
  });
}

/** What a broken connection says is what its statement is rejected with. */
function ignore(): void {}
