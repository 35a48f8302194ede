import { createRequire } from 'node:module';
import { join } from 'node:path';
import { isModuleNotFound } from '../../../core/backend/driver-package.js';
import type { SqliteDriver } from './engines/sqlite.driver.js';

/**
 * Loads a driver from the folder in which the process was started, after an import of ours has failed. TypeORM looks there,
 * too: what it finds must not be missing for us, or one file would be opened by two engines.
 *
 * @param error what the import has failed with
 * @returns `undefined` when it is in neither place
 * @throws what is wrong with one that is there
 */
export function requireDriverFromCwd(name: string, error: unknown): SqliteDriver | undefined {
  // A binary that is missing has another code.
  if (!isModuleNotFound(error)) throw error;
  try {
    return createRequire(join(process.cwd(), 'package.json'))(name) as SqliteDriver;
  } catch (cause) {
    if (isModuleNotFound(cause)) return undefined;
    throw cause;
  }
}
