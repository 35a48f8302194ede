import { createConnection, createPool } from 'mysql2/promise';
import { Client, Pool } from 'pg';

/** A statement with the placeholders of its server, `$1` or `?`; answers its rows. */
export type Query = (sql: string, values?: unknown[]) => Promise<Record<string, unknown>[]>;

/** Does something on a connection for this only. */
export function withSql<T>(url: string, work: (query: Query) => Promise<T>): Promise<T> {
  return url.startsWith('postgres:') ? withPostgres(url, work) : withMariadb(url, work);
}

/** Connections that are kept, for looks that follow each other: each one anew would keep the server busy. */
export interface SqlPool {
  readonly query: Query;
  end(): Promise<void>;
}

/** A connection that broke is replaced when it is needed. */
export function sqlPool(url: string): SqlPool {
  if (url.startsWith('postgres:')) {
    const pool = new Pool({ connectionString: url });
    pool.on('error', () => undefined);
    const query: Query = async (sql, values) => (await pool.query<Record<string, unknown>>(sql, values)).rows;
    return { query, end: () => pool.end() };
  }
  const pool = createPool(url);
  return { query: async (sql, values) => rowsOf(await pool.query(sql, values)), end: () => pool.end() };
}

async function withPostgres<T>(url: string, work: (query: Query) => Promise<T>): Promise<T> {
  const client = new Client(url);
  // What it would say is what the work's statements are rejected with.
  client.on('error', () => undefined);
  await client.connect();
  try {
    return await work(async (sql, values) => (await client.query<Record<string, unknown>>(sql, values)).rows);
  } finally {
    await client.end();
  }
}

async function withMariadb<T>(url: string, work: (query: Query) => Promise<T>): Promise<T> {
  const connection = await createConnection(url);
  connection.on('error', () => undefined);
  try {
    return await work(async (sql, values) => rowsOf(await connection.query(sql, values)));
  } finally {
    connection.destroy();
  }
}

function rowsOf([rows]: readonly unknown[]): Record<string, unknown>[] {
  return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
}
