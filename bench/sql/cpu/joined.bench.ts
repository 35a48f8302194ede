import { execFileSync } from 'node:child_process';
import type { Benchmark, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { withSqlServer } from '../support/with-sql-server.js';
import { type ClientName, compareReads } from './joined.work.js';

const measure =
  (client: ClientName): Measure =>
  ({ ms }) =>
    withSqlServer('postgres', (url) =>
      runInChild('sql/cpu/joined.work', compareReads, { url, ms, client, root: process.cwd() }),
    );

export const joinedCpu: Benchmark = {
  name: 'PostgreSQL, CPU time of a read outside a transaction, with and without joinTransactions()',
  settings: 'sequential reads of one row; both clients take turns in one process; the median ratio of those turns',
  better: 'less',
  around(runRounds) {
    execFileSync(process.execPath, ['scripts/install-client.mjs', 'prisma'], { stdio: 'inherit' });
    return runRounds();
  },
  cases: { pg: measure('pg'), Drizzle: measure('Drizzle'), Kysely: measure('Kysely'), Prisma: measure('Prisma') },
};
