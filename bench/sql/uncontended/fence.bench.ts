import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import type { Bench, Measure } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { sell } from './fence.work.js';
import { TITLES } from './field.js';
import { onSql } from './on-sql.js';

export function sqlFence(engine: SqlEngine): Bench {
  const measure =
    (fenced: boolean): Measure =>
    ({ ms }) =>
      onSql(engine, (url) => inChild('sql/fence.work', sell, { url, ms, fenced }));
  return {
    name: `${TITLES[engine]}, sequential transactions that each update one row`,
    settings:
      'through TypeORM, server defaults; statements counted in the driver, including START TRANSACTION and COMMIT',
    contestants: { 'plain transaction': measure(false), fencedTransaction: measure(true) },
  };
}
