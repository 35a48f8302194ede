import { checkBetterSqlite3 } from '../sql/sqlite/engines/better-sqlite3.engine.js';
import { type SqliteDriverOptions, createDriverEngine } from '../sql/sqlite/engines/driver.engine.js';
import type { SqliteDriver } from '../sql/sqlite/engines/sqlite.driver.js';
import type { SqliteEngine } from '../sql/sqlite/engines/sqlite.handle.js';
import type { DataSourceClass } from './load-typeorm.js';

/** The DataSource options that determine how a SQLite file is opened. */
export interface SqliteDataSourceOptions extends SqliteDriverOptions {
  /** Default: better-sqlite3. */
  readonly driver?: SqliteDriver | undefined;
}

/**
 * Creates an engine from the DataSource's own driver, because two engines in one process do not see each other's file
 * locks.
 */
export function createDataSourceEngine(options: SqliteDataSourceOptions, DataSource: DataSourceClass): SqliteEngine {
  return createDriverEngine(options.driver ?? loadDefaultDriver(DataSource), options);
}

/** Returns the driver that TypeORM loads by default. The DataSource is never initialised, so no database is opened. */
function loadDefaultDriver(DataSource: DataSourceClass): SqliteDriver {
  checkBetterSqlite3();
  const { driver } = new DataSource({ type: 'better-sqlite3', database: ':memory:' });
  return (driver as unknown as { sqlite: SqliteDriver }).sqlite;
}
