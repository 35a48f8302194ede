import { lockKeys } from './keys.work.js';
import { withSqlServer } from './sql/support/with-sql-server.js';
import type { Benchmark, Measure } from './support/benchmark.js';
import { runInChild } from './support/child.js';
import { withSqliteFile, withServer, type WithBackend } from './support/with-backend.js';

const measureOn =
  (withBackend: WithBackend): Measure =>
  ({ ms }) =>
    withBackend((url) => runInChild('keys.work', lockKeys, { url, ms }));

export const keysOnEachBackend: Benchmark = {
  name: 'Uncontended locks on each backend',
  settings: 'one process, one worker per key; a lock is one acquire and one release; servers on the same machine',
  cases: {
    Redis: measureOn(withServer('redis')),
    SQLite: measureOn(withSqliteFile),
    PostgreSQL: measureOn((work) => withSqlServer('postgres', work)),
    MariaDB: measureOn((work) => withSqlServer('mariadb', work)),
    ZooKeeper: measureOn(withServer('zookeeper')),
  },
};
