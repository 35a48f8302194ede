import { onOwnClock } from './own-clock.js';
import { redisDefinition, redisMs, redisStore } from './redis.store.js';
import { redisSentinelStore, zookeeperEnsembleStore } from './replicated.stores.js';
import { mariadbDefinition, mariadbStore, postgresDefinition, postgresStore, sqlMs } from './sql.stores.js';
import { sqliteStore } from './sqlite.store.js';
import type { StoreKind } from './store-kind.js';
import { zookeeperStore } from './zookeeper.store.js';

/** In the order of the report. */
export const STORES: readonly StoreKind[] = [
  redisStore,
  onOwnClock(redisDefinition, redisMs),
  redisSentinelStore,
  postgresStore,
  onOwnClock(postgresDefinition, sqlMs),
  mariadbStore,
  onOwnClock(mariadbDefinition, sqlMs),
  sqliteStore,
  zookeeperStore,
  zookeeperEnsembleStore,
];
