import { createConnection, createPool } from 'mysql2/promise';
import { Client, Pool } from 'pg';

/** Runs a statement and returns its rows. Placeholders are in the server's syntax: `$1` or `?`. */
export type Query = (sql: string, values?: unknown[]) => Promise<Record<string, unknown>[]>;

/** Runs the callback on a temporary connection. */
export function withSql<T>(url: string, work: (query: Query) => Promise<T>): Promise<T> {
  return url.startsWith('postgres:') ? withPostgres(url, work) : withMariadb(url, work);
}

/** Reusable connections for polling. Opening a connection per query would keep the server busy. */
export interface SqlPool {
  readonly query: Query;
  end(): Promise<void>;
}

/** Creates a pool that replaces broken connections on demand. */
export function createSqlPool(url: string): SqlPool {
  if (url.startsWith('postgres:')) {
    const pool = new Pool({ connectionString: url });
    pool.on('error', () => undefined);
    const query: Query = async (sql, values) => (await pool.query<Record<string, unknown>>(sql, values)).rows;
    return { query, end: () => pool.end() };
  }
  const pool = createPool(url);
  return { query: async (sql, values) => toRows(await pool.query(sql, values)), end: () => pool.end() };
}

async function withPostgres<T>(url: string, work: (query: Query) => Promise<T>): Promise<T> {
  const client = new Client(url);
  // The callback's statements reject with the same errors.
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
    return await work(async (sql, values) => toRows(await connection.query(sql, values)));
  } finally {
    connection.destroy();
  }
}

function toRows([rows]: readonly unknown[]): Record<string, unknown>[] {
  return Array.isArray(rows) ? (rows as Record<string, unknown>[]) : [];
}
