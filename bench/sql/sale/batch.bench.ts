import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Metrics } from '../../support/benchmark.js';
import { getChildFolder } from '../../support/child.js';
import { median, percentile } from '../../support/statistics.js';
import { NESTJS_LOCKED } from '../../support/subject.js';
import { ENGINE_NAMES } from '../support/cases.js';
import { type Contest, withContest } from './contest.js';
import { getMetric, LARGEST_CROWD, PROCESSES } from './names.js';
import { getDuration, LEAD_MS, measureCrowd } from './sale.bench.js';

const ARRIVALS = { buyers: PROCESSES, rate: 600 };
const WARM_UP_CALLS = 12_000;

async function measureArrivals(contest: Contest, ms: number): Promise<Metrics> {
  const { startAt, calls } = await contest.run(['batch'], { ...ARRIVALS, ms: LEAD_MS + ms });
  const times = calls.filter(({ startedAt }) => startedAt >= startAt + LEAD_MS).map(getDuration);
  return { 'arrivals: p99 ms': percentile(times, 99), 'arrivals: p50 ms': median(times) };
}

/** The method with `batch` of the sale, as the only case. It serves to compare builds with `--compare-with`. */
export function sqlBatch(engine: SqlEngine): Benchmark {
  const warmBuilds = new Set<string>();
  let contest: Contest;
  return {
    name: `${ENGINE_NAMES[engine]}, a sale of one hot product with batch, in ${String(PROCESSES)} processes`,
    settings:
      `the sale of ${engine}-sale; Poisson arrivals of ${String(ARRIVALS.rate)} buyers/s, ` +
      `then ${String(LARGEST_CROWD)} buyers in a loop; warm-up: ${String(WARM_UP_CALLS)} arrivals`,
    better: 'less',
    around: (runRounds) =>
      withContest(engine, (started) => {
        contest = started;
        return runRounds();
      }),
    cases: {
      [NESTJS_LOCKED]: async ({ ms }) => {
        if (!warmBuilds.has(getChildFolder())) await measureArrivals(contest, (WARM_UP_CALLS / ARRIVALS.rate) * 1000);
        warmBuilds.add(getChildFolder());
        const times = await measureArrivals(contest, ms);
        const saturated = await measureCrowd(contest, 'batch', { buyers: LARGEST_CROWD, ms });
        return { ...times, [getMetric(LARGEST_CROWD, 'sales/s')]: saturated['sales/s'] };
      },
    },
  };
}
