import { withRedis } from '../redis/with-redis.js';
import { createTables } from '../sql/fenced/stock.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure } from '../support/benchmark.js';
import { startChild, waitForOutput } from '../support/child.js';
import { formatValue } from '../support/format.js';
import { listValues, type Samples } from '../support/samples.js';
import { median } from '../support/statistics.js';
import { measureGrowth, SAMPLES } from './growth.work.js';
import { GROWTH_METRICS, MAX_GROWTH } from './names.js';
import type { Servers } from './trial.js';
import { USES } from './uses/index.js';
import { PRODUCTS } from './uses/transactions.js';

/**
 * The garbage collector copies every object that is still in use when the young generation fills up. Many concurrent calls
 * reach that point, and few do not, which would double the cost of a call in any library. So each measurement starts with an
 * empty young generation of 128 MB.
 */
const GROWTH_PROCESS = { execArgv: ['--expose-gc', '--min-semi-space-size=128', '--max-semi-space-size=128'] };

/** How the CPU time of each use grows from one to ten times its size. */
export function growth(): Benchmark {
  let servers: Servers;
  const createCase =
    (name: string): Measure =>
    () =>
      waitForOutput(startChild('growth/growth.work', measureGrowth, { name, servers }, GROWTH_PROCESS), name);

  return {
    name: 'The CPU time of each use at one and at ten times its size',
    settings:
      'locks in memory and no `checkOrder`, unless the name says otherwise; `lease` and `wait` of 10 minutes; ' +
      `the median of ${String(SAMPLES)} runs after a warm-up, with a young generation of 128 MB; ` +
      'the CPU time of the servers does not count',
    better: 'less',
    hasIndependentCases: true,
    around: (runRounds) =>
      withRedis(({ url: redisUrl }) =>
        withSqlServer('postgres', async (postgresUrl) => {
          servers = { redisUrl, postgresUrl };
          await createTables(postgresUrl, PRODUCTS);
          await runRounds();
        }),
      ),
    ownCases: [],
    cases: Object.fromEntries(Object.keys(USES).map((name) => [name, createCase(name)])),
    conclude: describeSteepRows,
  };
}

function describeSteepRows(rows: readonly Samples[]): string {
  const lines = rows.flatMap((row) => {
    const factor = median(listValues(row, GROWTH_METRICS.growth));
    return factor > MAX_GROWTH ? [`  ${row.case}: ${formatValue(factor)}`] : [];
  });

  const count = `${String(lines.length)} of ${String(rows.length)}`;
  return [`Uses that grow more than ${String(MAX_GROWTH)} times: ${count}.`, ...lines].join('\n');
}
