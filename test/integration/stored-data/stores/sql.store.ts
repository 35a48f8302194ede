import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';
import { type Query, withSql } from '../../../support/clients/with-sql.js';
import type { SqlEngine } from '../../../support/servers/sql-engines.js';
import { startSqlServer } from '../../../support/servers/sql-server.js';
import { toInsert, toSingleLine } from './statements.js';
import type { Store } from './store.js';

interface Dialect {
  /** A statement that returns the `name` of each table. */
  readonly listTables: string;
  /** Returns the statements that create the table and its indexes. */
  describe(query: Query, table: string): Promise<unknown[]>;
}

/** PostgreSQL has no SHOW CREATE TABLE, so this statement assembles the definition from the catalogue. */
const DESCRIBE_POSTGRES_TABLE = `
  SELECT format('CREATE TABLE %s (%s)%s', oid::regclass, (
    SELECT string_agg(concat_ws(' ', column_name, format_type(atttypid, atttypmod),
      'COLLATE "' || collation_name || '"', CASE WHEN attnotnull THEN 'NOT NULL' END, 'DEFAULT ' || column_default
    ), ', ' ORDER BY attnum)
    FROM information_schema.columns JOIN pg_attribute ON attrelid = pg_class.oid AND attname = column_name
    WHERE table_name = relname
  ), ' WITH (' || array_to_string(reloptions, ', ') || ')') AS sql
  FROM pg_class WHERE oid = $1::regclass
  UNION ALL
  SELECT format('ALTER TABLE %s ADD %s', conrelid::regclass, pg_get_constraintdef(oid))
  FROM pg_constraint WHERE conrelid = $1::regclass AND contype <> 'n'
  UNION ALL
  SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = $1::regclass AND NOT indisprimary`;

const DIALECTS: Record<SqlEngine | 'sqlite', Dialect> = {
  postgres: {
    listTables: 'SELECT tablename AS name FROM pg_tables WHERE schemaname = current_schema()',
    describe: async (query, table) => (await query(DESCRIBE_POSTGRES_TABLE, [table])).map(({ sql }) => sql),
  },
  mariadb: {
    listTables: 'SELECT table_name AS name FROM information_schema.tables WHERE table_schema = database()',
    describe: async (query, table) => (await query(`SHOW CREATE TABLE ${table}`)).map((row) => row['Create Table']),
  },
  sqlite: {
    listTables: "SELECT name FROM sqlite_master WHERE type = 'table'",
    async describe(query, table) {
      const rows = await query('SELECT sql FROM sqlite_master WHERE tbl_name = ? AND sql IS NOT NULL', [table]);
      return rows.map(({ sql }) => sql);
    },
  },
};

/** Each line of a dump is an SQL statement. */
export async function startSqlStore(engine: SqlEngine): Promise<Store> {
  const server = await startSqlServer(engine);
  const url = server.adminUrl;
  return {
    url,
    dump: () => withSql(url, (query) => dump(query, DIALECTS[engine])),
    restore: (lines) => withSql(url, (query) => restore(query, DIALECTS[engine], lines)),
    stop: () => server.stop(),
  };
}

export async function startSqliteStore(): Promise<Store> {
  const folder = await mkdtemp(join(tmpdir(), 'stored-data-'));
  const file = join(folder, 'data.db');
  return {
    url: `sqlite:${file}`,
    dump: () => withSqlite(file, (query) => dump(query, DIALECTS.sqlite)),
    restore: (lines) => withSqlite(file, (query) => restore(query, DIALECTS.sqlite, lines)),
    stop: () => rm(folder, { recursive: true }),
  };
}

async function dump(query: Query, dialect: Dialect): Promise<string[]> {
  const lines: string[] = [];

  for (const table of await listTables(query, dialect)) {
    const definitions = await dialect.describe(query, table);
    const rows = await query(`SELECT * FROM ${table} ORDER BY 1`);
    lines.push(...definitions.map(toSingleLine), ...rows.map((row) => toInsert(table, row)));
  }

  return lines;
}

async function restore(query: Query, dialect: Dialect, lines: readonly string[]): Promise<void> {
  for (const table of await listTables(query, dialect)) await query(`DROP TABLE ${table}`);
  for (const line of lines) await query(line);
}

async function listTables(query: Query, dialect: Dialect): Promise<string[]> {
  return (await query(dialect.listTables)).map(({ name }) => String(name)).sort();
}

async function withSqlite<T>(file: string, work: (query: Query) => Promise<T>): Promise<T> {
  const database = new (sqliteDriver())(file);
  const query: Query = (sql, values = []) => {
    if (sql.startsWith('SELECT')) {
      return Promise.resolve(database.prepare<unknown[], Record<string, unknown>>(sql).all(...values));
    }

    database.exec(sql);
    return Promise.resolve([]);
  };

  try {
    return await work(query);
  } finally {
    database.close();
  }
}
