/**
 * The backend for Cassandra, and the CQL of its table.
 *
 * @packageDocumentation
 */

export { cassandra } from './cassandra.factory.js';
export type { CassandraLockOptions } from './cassandra.options.js';
export { lockTableCql } from './cassandra.statements.js';
