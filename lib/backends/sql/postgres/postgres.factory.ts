import pg from 'pg';
import type { LockBackend } from '../../../core/contract/backend.js';
import { openPostgres, type PostgresOptions } from './postgres.options.js';

/**
 * Locks in PostgreSQL ≥ 13. Needs `pg`.
 *
 * @throws LockOptionsError naming the option that is missing, unknown or out of bounds
 * @throws LockBackendError when pg is too old
 */
export function postgres(options: PostgresOptions): LockBackend {
  return openPostgres(options, pg);
}
