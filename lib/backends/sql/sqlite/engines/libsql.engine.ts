import { requireDriverFromCwd } from '../require-driver.js';
import { createDriverEngine } from './driver.engine.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine } from './sqlite.handle.js';

/**
 * Loads the libsql engine. Its prebuilt binaries come from the npm registry, so it installs without a compiler.
 *
 * @returns `undefined` if the package is not installed
 */
export async function libsql(): Promise<SqliteEngine | undefined> {
  const driver = await loadDriver();
  return driver === undefined ? undefined : createDriverEngine(driver);
}

async function loadDriver(): Promise<SqliteDriver | undefined> {
  try {
    return (await import('libsql')).default;
  } catch (error) {
    return requireDriverFromCwd('libsql', error);
  }
}
