import { setTimeout } from 'node:timers/promises';
import type { DataSourceOptions } from 'typeorm';
import { getSqliteFile } from '../configuration.js';
import { isBusy, LibsqlDriver } from './libsql.driver.js';

const OPEN_TIMEOUT_MS = 10_000;

/** Returns the TypeORM options for a database server, or for a SQLite file that several processes share. */
export function createDataSourceOptions(url: string): DataSourceOptions {
  const file = getSqliteFile(url);
  if (!file) {
    if (url.startsWith('postgres')) return { type: 'postgres', url };
    return { type: url.startsWith('mariadb') ? 'mariadb' : 'mysql', url };
  }
  return {
    type: 'better-sqlite3',
    driver: LibsqlDriver,
    database: file,
    prepareDatabase: enableWal,
    // The busy timeout, in ms. It is short because SQLite blocks the event loop while it waits. Methods with
    // `transaction: true` wait asynchronously instead, and other writes fail with SQLITE_BUSY.
    timeout: 5,
  };
}

/** Unlike TypeORM's `enableWAL`, this waits for another process that is opening the file at the same time. */
async function enableWal(connection: LibsqlDriver): Promise<void> {
  const deadline = performance.now() + OPEN_TIMEOUT_MS;
  for (;;) {
    try {
      connection.exec('PRAGMA journal_mode = WAL');
      // COMMIT does not flush to disk, so a power failure may lose the latest orders. FULL prevents that.
      connection.exec('PRAGMA synchronous = NORMAL');
      return;
    } catch (error) {
      if (!isBusy(error) || performance.now() > deadline) throw error;
      await setTimeout(10);
    }
  }
}
