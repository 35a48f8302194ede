import { withOwnClock } from './own-clock.js';
import { redisDefinition, readRedisClock, redisBackend } from './redis.store.js';
import { redisSentinelBackend, zookeeperEnsembleBackend } from './replicated.stores.js';
import { mariadbDefinition, mariadbBackend, postgresDefinition, postgresBackend, readSqlClock } from './sql.stores.js';
import { sqliteBackend } from './sqlite.store.js';
import type { BackendKind } from './store-kind.js';
import { zookeeperBackend } from './zookeeper.store.js';

/** In the order of the report. */
export const BACKENDS: readonly BackendKind[] = [
  redisBackend,
  withOwnClock(redisDefinition, readRedisClock),
  redisSentinelBackend,
  postgresBackend,
  withOwnClock(postgresDefinition, readSqlClock),
  mariadbBackend,
  withOwnClock(mariadbDefinition, readSqlClock),
  sqliteBackend,
  zookeeperBackend,
  zookeeperEnsembleBackend,
];
