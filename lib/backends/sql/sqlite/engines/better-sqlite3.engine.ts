import { checkDriverVersion } from '../../../../core/backend/driver-package.js';
import { requireDriverFromCwd } from '../require-driver.js';
import { createDriverEngine } from './driver.engine.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine } from './sqlite.handle.js';

/** `undefined`: it is not installed. */
export async function betterSqlite3(): Promise<SqliteEngine | undefined> {
  checkBetterSqlite3();
  const driver = await load();
  return driver === undefined ? undefined : createDriverEngine(driver);
}

/** @throws LockBackendError when an older one is installed than locks need */
export function checkBetterSqlite3(): void {
  // Has SQLite 3.42, whose clock tells milliseconds.
  checkDriverVersion('better-sqlite3', { minimum: '8.4.0' }, 'sqlite');
}

async function load(): Promise<SqliteDriver | undefined> {
  try {
    return (await import('better-sqlite3')).default;
  } catch (error) {
    return requireDriverFromCwd('better-sqlite3', error);
  }
}
