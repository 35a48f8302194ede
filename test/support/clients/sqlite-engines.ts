import BetterSqlite3 from 'better-sqlite3';
import Libsql from 'libsql';
import { createDriverEngine } from '../../../lib/backends/sql/sqlite/engines/driver.engine.js';
import { nodeSqlite } from '../../../lib/backends/sql/sqlite/engines/node-sqlite.engine.js';
import type { SqliteEngine } from '../../../lib/backends/sql/sqlite/engines/sqlite.handle.js';

export type SqliteDriverName = 'better-sqlite3' | 'libsql';
export type SqliteEngineName = SqliteDriverName | 'node:sqlite';

export const SQLITE_DRIVER_NAMES: readonly SqliteDriverName[] = ['better-sqlite3', 'libsql'];

/** The driver that the library itself selects. A process must open each file with one driver only. */
export const DEFAULT_SQLITE_DRIVER: SqliteDriverName = 'better-sqlite3';

/**
 * The value for TypeORM's `driver` option. libsql implements every part of better-sqlite3's interface that the tests
 * use.
 */
export function sqliteDriver(name: SqliteDriverName = DEFAULT_SQLITE_DRIVER): typeof BetterSqlite3 {
  return (name === 'libsql' ? Libsql : BetterSqlite3) as typeof BetterSqlite3;
}

export const SQLITE_ENGINES: readonly SqliteEngineName[] = [...SQLITE_DRIVER_NAMES, 'node:sqlite'];

export function sqliteEngine(name: SqliteEngineName): SqliteEngine {
  const engine = name === 'node:sqlite' ? nodeSqlite() : createDriverEngine(sqliteDriver(name));
  if (engine === undefined) throw new Error(`${name} is not available in this Node version.`);
  return engine;
}
