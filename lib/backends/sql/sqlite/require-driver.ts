import { createRequire } from 'node:module';
import { join } from 'node:path';
import { isModuleNotFound } from '../../../core/backend/driver-package.js';
import type { SqliteDriver } from './engines/sqlite.driver.js';

/**
 * Loads a driver from the working directory, after the normal import has failed. TypeORM has the same fallback. Without
 * it, this library could choose a different driver than TypeORM, and two engines in one process do not see each other's
 * file locks.
 *
 * @param error the error of the failed import
 * @returns `undefined` if the driver is not installed in either location
 * @throws the driver's own error, if the driver is installed but fails to load
 */
export function requireDriverFromCwd(name: string, error: unknown): SqliteDriver | undefined {
  // Rethrow unless the package itself is missing. A missing native binary has a different error code.
  if (!isModuleNotFound(error)) throw error;

  try {
    return createRequire(join(process.cwd(), 'package.json'))(name) as SqliteDriver;
  } catch (cause) {
    if (isModuleNotFound(cause)) return undefined;
    throw cause;
  }
}
