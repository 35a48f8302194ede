import { checkDriverVersion } from '../../../../core/backend/driver-package.js';
import { requireDriverFromCwd } from '../require-driver.js';
import { createDriverEngine } from './driver.engine.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine } from './sqlite.handle.js';

/** Loads the better-sqlite3 engine. Returns `undefined` if the package is not installed. */
export async function betterSqlite3(): Promise<SqliteEngine | undefined> {
  checkBetterSqlite3();
  const driver = await loadDriver();
  return driver === undefined ? undefined : createDriverEngine(driver);
}

/** @throws LockBackendError if the installed better-sqlite3 is too old */
export function checkBetterSqlite3(): void {
  // This version bundles SQLite 3.42, whose `unixepoch()` supports milliseconds.
  checkDriverVersion('better-sqlite3', { minimum: '8.4.0' }, 'sqlite');
}

async function loadDriver(): Promise<SqliteDriver | undefined> {
  try {
    return (await import('better-sqlite3')).default;
  } catch (error) {
    return requireDriverFromCwd('better-sqlite3', error);
  }
}
