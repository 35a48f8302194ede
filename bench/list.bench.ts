import { listLocks } from './list.work.js';
import { withSqlServer } from './sql/support/with-sql-server.js';
import type { Benchmark, Measure } from './support/benchmark.js';
import { runInChild } from './support/child.js';
import { type WithBackend, withServer, withSqliteFile } from './support/with-backend.js';

const measure =
  (withBackend: WithBackend): Measure =>
  () =>
    withBackend((url) => runInChild('list.work', listLocks, { url, lockers: 100 }));

export const listOnEachBackend: Benchmark = {
  name: 'list() with 100 Lockers',
  settings: 'each Locker holds one key and sends heartbeats; the Lockers share the connections of one process',
  better: 'less',
  cases: {
    Redis: measure(withServer('redis')),
    PostgreSQL: measure((work) => withSqlServer('postgres', work)),
    MariaDB: measure((work) => withSqlServer('mariadb', work)),
    SQLite: measure(withSqliteFile),
    ZooKeeper: measure(withServer('zookeeper')),
  },
};
