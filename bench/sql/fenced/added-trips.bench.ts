import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { withSqlServer } from '../support/with-sql-server.js';
import { countAddedTrips } from './added-trips.work.js';
import type { ClientName } from './clients.js';

function measure(engine: SqlEngine, name: ClientName): Measure {
  return () =>
    withSqlServer(engine, (url) => runInChild('sql/fenced/added-trips.work', countAddedTrips, { url, name }));
}

export const fenceRoundTrips: Benchmark = {
  name: 'The round trips that a fenced transaction adds to a plain transaction of the same client',
  settings: 'counted by a proxy, including statements that are not awaited; a known key already has a fence',
  cases: {
    'TypeORM, PostgreSQL': measure('postgres', 'TypeORM'),
    'TypeORM, MariaDB': measure('mariadb', 'TypeORM'),
    'registered pg pool, PostgreSQL': measure('postgres', 'pool'),
    'registered mysql2 pool, MariaDB': measure('mariadb', 'pool'),
  },
};
