import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { timeTransactions } from './fence.work.js';
import { ENGINE_NAMES } from '../support/cases.js';
import { withSqlServer } from '../support/with-sql-server.js';

export function sqlFence(engine: SqlEngine): Benchmark {
  const measure =
    (fenced: boolean): Measure =>
    ({ ms }) =>
      withSqlServer(engine, (url) => runInChild('sql/uncontended/fence.work', timeTransactions, { url, ms, fenced }));
  return {
    name: `${ENGINE_NAMES[engine]}, sequential transactions that each update one row`,
    settings:
      'through TypeORM, server defaults; statements counted in the driver, including START TRANSACTION and COMMIT',
    cases: { 'plain transaction': measure(false), fencedTransaction: measure(true) },
  };
}
