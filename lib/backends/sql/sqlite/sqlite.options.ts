import type { LockBackend } from '../../../core/contract/backend.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { assertKnownOptions, parseChoice } from '../../../core/contract/option-checks.js';
import { SqlBackend } from '../sql.backend.js';
import { SqliteDialect } from './sqlite.dialect.js';
import { validateTableName } from '../../../sql-common/table-name.js';

/**
 * Options for `sqlite()`.
 *
 * Without `better-sqlite3` or `libsql`, the backend uses `node:sqlite`.
 */
export interface SqliteOptions {
  /**
   * The path of the lock file, which must be on a local disk. Prefer a file that stores nothing else. A missing file is
   * created, but its folder must exist.
   *
   * The files `<file>-wal` and `<file>-shm` and the folder `<file>-wake` appear next to it.
   */
  readonly file: string;
  /** The name of the lock table. Default: `nestjs_locked`. */
  readonly table?: string | undefined;
  /**
   * The durability of locks, as in SQLite's `PRAGMA synchronous`.
   *
   * - `'normal'` (default): locks survive a crash of any process, but a power failure can lose the latest grants.
   * - `'full'`: locks also survive a power failure, at the cost of a disk flush for every operation.
   */
  readonly synchronous?: 'normal' | 'full' | undefined;
}

/** Implements `sqlite()`. */
export function openSqlite(options: SqliteOptions): LockBackend {
  assertKnownOptions(options, ['file', 'table', 'synchronous']);
  const { file, table, synchronous = 'normal' } = options;
  parseChoice('synchronous', synchronous, ['normal', 'full']);
  return new SqlBackend(
    new SqliteDialect({ file: validateFilePath(file), table: validateTableName(table), synchronous }),
  );
}

/**
 * Returns the trimmed path. Throws a `LockOptionsError` for `option` unless the path names a file that processes can
 * share.
 */
export function validateFilePath(file: unknown, option = 'file'): string {
  if (typeof file !== 'string' || file.includes('\0')) {
    throw new LockOptionsError(option, "must specify the path of a SQLite file, such as './locks.db'.");
  }

  // SQLite treats an empty path as a private temporary database.
  const path = file.trim();

  if (path === '' || path === ':memory:') {
    throw new LockOptionsError(
      option,
      'must specify a file that processes can share, not an in-memory or temporary database. To lock within one process, use memory().',
    );
  }

  return path;
}
