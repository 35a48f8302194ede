import client from 'node-zookeeper-client';
import type { LockBackend } from '../../core/contract/backend.js';
import { openZookeeper, type ZookeeperLockOptions } from './zookeeper.options.js';

/**
 * Locks in ZooKeeper ≥ 3.5, in one session of this process, shared with Apache Curator's InterProcessMutex on the same
 * path. Needs `node-zookeeper-client`.
 *
 * @throws LockOptionsError naming the option that is missing, unknown or out of bounds
 * @throws LockBackendError for another version of the package than 1.1.3
 */
export function zookeeper(options: ZookeeperLockOptions): LockBackend {
  return openZookeeper(options, client.createClient);
}
