import mysql2 from 'mysql2';
import type { LockBackend } from '../../../core/contract/backend.js';
import { type MysqlOptions, openMysql } from './mysql.options.js';

/**
 * Locks in MySQL ≥ 8 or MariaDB ≥ 10.6. Needs `mysql2`.
 *
 * @throws LockOptionsError naming the option that is missing, unknown or out of bounds
 * @throws LockBackendError when mysql2 is too old
 */
export function mysql(options: MysqlOptions): LockBackend {
  return openMysql(options, mysql2);
}
