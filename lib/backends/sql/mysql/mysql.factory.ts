import mysql2 from 'mysql2';
import type { LockBackend } from '../../../core/contract/backend.js';
import { type MysqlOptions, openMysql } from './mysql.options.js';

/**
 * Creates a backend that stores locks in MySQL ≥ 8 or MariaDB ≥ 10.6. Requires the `mysql2` package.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 * @throws LockBackendError if the installed `mysql2` is too old
 */
export function mysql(options: MysqlOptions): LockBackend {
  return openMysql(options, mysql2);
}
