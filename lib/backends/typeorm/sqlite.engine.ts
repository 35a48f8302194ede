import { checkBetterSqlite3 } from '../sql/sqlite/engines/better-sqlite3.engine.js';
import { type SqliteDriverOptions, createDriverEngine } from '../sql/sqlite/engines/driver.engine.js';
import type { SqliteDriver } from '../sql/sqlite/engines/sqlite.driver.js';
import type { SqliteEngine } from '../sql/sqlite/engines/sqlite.handle.js';
import type { DataSourceClass } from './load-typeorm.js';

/** What options of a DataSource say about how to open its file. */
export interface SqliteDataSourceOptions extends SqliteDriverOptions {
  /** Default: better-sqlite3. */
  readonly driver?: SqliteDriver | undefined;
}

/** The engine that a DataSource has: two of them in one process do not see each other's locks on a file. */
export function createDataSourceEngine(source: SqliteDataSourceOptions, DataSource: DataSourceClass): SqliteEngine {
  return createDriverEngine(source.driver ?? defaultDriver(DataSource), source);
}

/** As TypeORM finds it, by its own ways; nothing is opened by that. */
function defaultDriver(DataSource: DataSourceClass): SqliteDriver {
  checkBetterSqlite3();
  const { driver } = new DataSource({ type: 'better-sqlite3', database: ':memory:' });
  return (driver as unknown as { sqlite: SqliteDriver }).sqlite;
}
