import { createHash } from 'node:crypto';
import { systemClock } from '../../../core/util/clock.js';
import type { Sent } from '../table/lock-table.js';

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

export interface SentResult extends Pick<PgResult, 'rows' | 'rowCount'> {
  readonly sent: Sent;
}

/** Behind a pooler the connection that knows a statement may be another's by now, or know it already; the table may have changed. */
const FORGOTTEN = new Set(['26000', '42P05', '0A000']);

/** Statements prepared once per connection, under names that are the same text's everywhere: poolers share connections. */
export class PreparedStatements<K extends string> {
  readonly #names: Readonly<Record<K, string>>;
  #prepares = true;

  constructor(
    private readonly pool: PgPool,
    private readonly texts: Readonly<Record<K, string>>,
  ) {
    const named = Object.entries<string>(texts).map(([key, text]) => [key, `nestjs_locked_${hashOf(text)}`]);
    this.#names = Object.fromEntries(named) as Record<K, string>;
  }

  async run(statement: K, values: readonly unknown[] = []): Promise<SentResult> {
    const text = this.texts[statement];
    if (!this.#prepares) return await send(this.pool, { text, values });
    try {
      return await send(this.pool, { text, values, name: this.#names[statement] });
    } catch (error) {
      if (!FORGOTTEN.has(String((Object(error) as { code?: unknown }).code))) throw error;
      this.#prepares = false;
      return await send(this.pool, { text, values });
    }
  }
}

/** As the pool's own `query` does it, which does not tell when it had a connection. Rows come back as arrays. */
export async function send(pool: PgPool, query: Omit<PgQuery, 'rowMode'>): Promise<SentResult> {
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

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 24);
}
