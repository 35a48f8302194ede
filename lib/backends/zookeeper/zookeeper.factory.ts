import client from 'node-zookeeper-client';
import type { LockBackend } from '../../core/contract/backend.js';
import { openZookeeper, type ZookeeperLockOptions } from './zookeeper.options.js';

/**
 * Creates a lock backend for ZooKeeper 3.5 or later. All its locks share one session. They are compatible with Apache
 * Curator's InterProcessMutex on the same path. Install its driver with
 * `npm install --save-exact node-zookeeper-client@1.2.1`.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 * @throws LockBackendError if the installed version of `node-zookeeper-client` is neither 1.2.1 nor 1.1.3
 */
export function zookeeper(options: ZookeeperLockOptions): LockBackend {
  return openZookeeper(options, client.createClient);
}
