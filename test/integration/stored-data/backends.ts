import { startCassandraStore } from './stores/cassandra.store.js';
import { startMongodbStore } from './stores/mongodb.store.js';
import { startRedisStore } from './stores/redis.store.js';
import { startSqliteStore, startSqlStore } from './stores/sql.store.js';
import type { Store } from './stores/store.js';
import { startZookeeperStore } from './stores/zookeeper.store.js';

interface Backend {
  /** The storage format of the first release that had this backend. */
  readonly firstFormat: number;
  /** Whether the store can hold fences. Otherwise, its tokens fence an SQLite database. */
  readonly hasFences: boolean;
  start(): Promise<Store>;
}

export const BACKENDS = {
  redis: { firstFormat: 1, hasFences: false, start: startRedisStore },
  postgres: { firstFormat: 1, hasFences: true, start: () => startSqlStore('postgres') },
  mariadb: { firstFormat: 1, hasFences: true, start: () => startSqlStore('mariadb') },
  sqlite: { firstFormat: 1, hasFences: true, start: startSqliteStore },
  zookeeper: { firstFormat: 1, hasFences: false, start: startZookeeperStore },
  mongodb: { firstFormat: 3, hasFences: true, start: startMongodbStore },
  cassandra: { firstFormat: 3, hasFences: false, start: startCassandraStore },
} satisfies Record<string, Backend>;

export type BackendName = keyof typeof BACKENDS;

export interface Stores {
  readonly locks: Store;
  /** Absent if the fences are in `locks`. */
  readonly fences?: Store;
}

export async function startStores(name: BackendName): Promise<Stores> {
  const { start, hasFences } = BACKENDS[name];
  const locks = await start();
  return hasFences ? { locks } : { locks, fences: await startSqliteStore() };
}

export async function stopStores({ locks, fences }: Stores): Promise<void> {
  await Promise.all([locks.stop(), fences?.stop()]);
}
