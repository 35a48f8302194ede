import { DataSource } from 'typeorm';
import type { LockBackend } from '../../core/contract/backend.js';
import { getDataSourceToken } from './load-typeorm.js';
import { openTypeOrm, type TypeOrmOptions } from './typeorm.options.js';

/**
 * Locks in a SQL database through TypeORM: PostgreSQL ≥ 13 (needs `pg`), MySQL ≥ 8 and MariaDB ≥ 10.6 (`mysql2`), SQLite
 * (`better-sqlite3` or `libsql`).
 *
 * @throws LockOptionsError for an engine that is not supported, and for options that are unknown or out of bounds
 */
export function typeorm(options: TypeOrmOptions): LockBackend {
  return openTypeOrm(options, DataSource);
}

/** Returns the injection token under which `@nestjs/typeorm` provides a DataSource. Custom providers can use the same token. */
export function dataSourceToken(name: string): typeof DataSource | string {
  return getDataSourceToken(DataSource, name);
}
