import { requireDriverFromCwd } from '../require-driver.js';
import { createDriverEngine } from './driver.engine.js';
import type { SqliteDriver } from './sqlite.driver.js';
import type { SqliteEngine } from './sqlite.handle.js';

/**
 * Its binaries come from npm's registry, so that it is to be had where nothing can be compiled.
 *
 * @returns `undefined` when it is not installed
 */
export async function libsql(): Promise<SqliteEngine | undefined> {
  const driver = await load();
  return driver === undefined ? undefined : createDriverEngine(driver);
}

async function load(): Promise<SqliteDriver | undefined> {
  try {
    return (await import('libsql')).default;
  } catch (error) {
    return requireDriverFromCwd('libsql', error);
  }
}
