import driver from 'cassandra-driver';
import type { LockBackend } from '../../core/contract/backend.js';
import { type CassandraLockOptions, openCassandra } from './cassandra.options.js';

/**
 * Creates a lock backend for Apache Cassandra 4.0 or later. Each key is one row, which is only changed by lightweight
 * transactions. Requires the package `cassandra-driver`.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 * @throws LockBackendError if the installed version of `cassandra-driver` is too old
 */
export function cassandra(options: CassandraLockOptions): LockBackend {
  return openCassandra(options, driver);
}
