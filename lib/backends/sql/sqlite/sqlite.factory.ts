import type { LockBackend } from '../../../core/contract/backend.js';
import { openSqlite, type SqliteOptions } from './sqlite.options.js';

/**
 * Locks between the processes of one machine, in a file. Needs `better-sqlite3` or `libsql`: the first where both are installed.
 *
 * @throws LockOptionsError naming the option that is unknown or out of bounds
 */
export function sqlite(options: SqliteOptions): LockBackend {
  return openSqlite(options);
}
