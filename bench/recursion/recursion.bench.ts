import { createTables } from '../sql/fenced/stock.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { measureRecursion, WARM_UP_LEVELS } from './recursion.work.js';

/** How the CPU time of a locked method that calls itself grows with the depth. */
export function recursion(): Benchmark {
  let url: string;
  const createCase =
    (levels: number): Measure =>
    ({ ms }) =>
      runInChild('recursion/recursion.work', measureRecursion, { url, levels, ms });

  return {
    name: 'PostgreSQL, a locked method that calls itself',
    settings:
      'locks in memory, with the default options; without a transaction, in a joined one, and with an UPDATE at each level; ' +
      `warm-up: ${String(WARM_UP_LEVELS.withoutWrites)} levels, or ${String(WARM_UP_LEVELS.withWrites)} with writes; ` +
      'fails if a lease is lost',
    better: 'less',
    around: (runRounds) =>
      withSqlServer('postgres', async (started) => {
        url = started;
        await createTables(url, 0);
        await runRounds();
      }),
    ownCases: ['80 levels', '800 levels'],
    cases: {
      '80 levels': createCase(80),
      '800 levels': createCase(800),
      '2,000 levels': createCase(2_000),
    },
  };
}
