import type { LockBackend } from '../../../core/contract/backend.js';
import { openSqlite, type SqliteOptions } from './sqlite.options.js';

/**
 * Creates a backend that stores locks in a SQLite file, for the processes of one machine. It uses the first available
 * driver: `better-sqlite3`, `libsql`, or the built-in `node:sqlite`.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 */
export function sqlite(options: SqliteOptions): LockBackend {
  return openSqlite(options);
}
