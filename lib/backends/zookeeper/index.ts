/**
 * The backend for ZooKeeper.
 *
 * @packageDocumentation
 */

export { zookeeper } from './zookeeper.factory.js';
export type { ZookeeperLockOptions } from './zookeeper.options.js';
