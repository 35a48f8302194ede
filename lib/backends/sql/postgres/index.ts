/**
 * The backend for PostgreSQL, and the DDL of its tables.
 *
 * @packageDocumentation
 */

export { lockTableDdl, markTableDdl } from '../sql.ddl.js';
export { postgres } from './postgres.factory.js';
export type { PostgresOptions } from './postgres.options.js';
