import { cassandraBackend, cassandraClusterBackend } from './cassandra.backends.js';
import { mongodbBackend, mongodbReplicaSetBackend } from './mongodb.backends.js';
import { withOwnClock } from './own-clock.js';
import { redisDefinition, readRedisClock, redisBackend } from './redis.backend.js';
import { redisSentinelBackend, zookeeperEnsembleBackend } from './replicated.backends.js';
import {
  mariadbDefinition,
  mariadbBackend,
  postgresDefinition,
  postgresBackend,
  readSqlClock,
} from './sql.backends.js';
import { sqliteBackend } from './sqlite.backend.js';
import type { BackendKind } from './backend-kind.js';
import { zookeeperBackend } from './zookeeper.backend.js';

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

/** Backends whose servers must be downloaded. The quick run omits them. */
export const ON_REQUEST_BACKENDS: readonly BackendKind[] = [
  mongodbBackend,
  mongodbReplicaSetBackend,
  cassandraBackend,
  cassandraClusterBackend,
];

export const ALL_BACKENDS: readonly BackendKind[] = [...BACKENDS, ...ON_REQUEST_BACKENDS];
