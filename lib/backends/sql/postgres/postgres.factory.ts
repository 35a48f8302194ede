import pg from 'pg';
import type { LockBackend } from '../../../core/contract/backend.js';
import { openPostgres, type PostgresOptions } from './postgres.options.js';

/**
 * Creates a backend that stores locks in PostgreSQL ≥ 13. Requires the `pg` package.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 * @throws LockBackendError if the installed `pg` is too old
 */
export function postgres(options: PostgresOptions): LockBackend {
  return openPostgres(options, pg);
}
