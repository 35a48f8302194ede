import BetterSqlite3 from 'better-sqlite3';
import Libsql from 'libsql';
import type { SqliteEngine } from '../../../lib/backends/sql/sqlite/engines/sqlite.handle.js';
import { engineOf } from '../../../lib/backends/sql/sqlite/engines/driver.engine.js';
import { nodeSqlite } from '../../../lib/backends/sql/sqlite/engines/node-sqlite.engine.js';

export type SqliteDriverName = 'better-sqlite3' | 'libsql';
export type SqliteEngineName = SqliteDriverName | 'node:sqlite';

/** TypeORM's `driver` for each package that opens SQLite files. In one process a file is opened by one engine only. */
export const SQLITE_DRIVERS: Readonly<Record<SqliteDriverName, typeof BetterSqlite3>> = {
  'better-sqlite3': BetterSqlite3,
  // Of the interface it has all that is used here.
  libsql: Libsql as unknown as typeof BetterSqlite3,
};

export const SQLITE_DRIVER_NAMES = Object.keys(SQLITE_DRIVERS) as SqliteDriverName[];

/** Node 20 has none of its own; `test/integration/backends/sqlite/sqlite-of-node.spec.ts` runs what is missing here. */
export const SQLITE_ENGINES: readonly SqliteEngineName[] = nodeSqlite()
  ? [...SQLITE_DRIVER_NAMES, 'node:sqlite']
  : SQLITE_DRIVER_NAMES;

export function sqliteEngine(name: SqliteEngineName): SqliteEngine {
  const engine = name === 'node:sqlite' ? nodeSqlite() : engineOf(SQLITE_DRIVERS[name]);
  if (engine === undefined) throw new Error(`${name} is not there`);
  return engine;
}
