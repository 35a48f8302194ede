import type { LockBackend } from '../../../core/contract/backend.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { assertKnownOptions } from '../../../core/contract/known-options.js';
import { SqlBackend } from '../sql.backend.js';
import { SqliteDialect } from './sqlite.dialect.js';
import { validateTableName } from '../../../sql-common/table-name.js';

export interface SqliteOptions {
  /** Path of the lock file, best one that holds nothing else; made when missing, its folder is not. On a local disk. */
  readonly file: string;
  /** Default `nestjs_locked`. */
  readonly table?: string | undefined;
  /**
   * `'normal'` (default): survives the crash of any process; a power cut may forget the last grants.
   * `'full'`: survives a power cut too, at the price of a disk flush for every operation.
   */
  readonly synchronous?: 'normal' | 'full' | undefined;
}

/** Does what `sqlite()` promises. */
export function openSqlite(options: SqliteOptions): LockBackend {
  assertKnownOptions(options, ['file', 'table', 'synchronous']);
  const { file, table, synchronous = 'normal' } = options;
  if (synchronous !== 'normal' && (synchronous as unknown) !== 'full') {
    throw new LockOptionsError('synchronous', "must be 'normal' or 'full'.");
  }
  return new SqlBackend(
    new SqliteDialect({ file: validateFilePath(file), table: validateTableName(table), synchronous }),
  );
}

/** A path that several processes can share. */
export function validateFilePath(file: unknown, option = 'file'): string {
  if (typeof file !== 'string' || file.includes('\0')) throw new LockOptionsError(option, 'must be a path.');
  // As SQLite reads it: nothing is a temporary database.
  const path = file.trim();
  if (path === '' || path === ':memory:') {
    throw new LockOptionsError(option, 'must be a file that processes can share. For one process use memory().');
  }
  return path;
}
