import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Metrics } from '../../support/benchmark.js';
import { median, percentile } from '../../support/statistics.js';
import { DELAY_MS } from '../fenced/wire.js';
import { ENGINE_NAMES } from '../support/cases.js';
import type { Call } from './accounts.js';
import { type Contest, type Crowd, withContest } from './contest.js';
import {
  ALONE_METRICS,
  BAD_ITEMS_METRIC,
  BATCH_SIZE,
  CASES,
  type Contestant,
  CROWDS,
  getMetric,
  LARGEST_CROWD,
  LONG_HANDOVER_MS,
  PROCESSES,
  type Quantity,
} from './names.js';

/** Precedes each measurement, so that the queues have formed. */
const LEAD_MS = 200;

const getDuration = ({ startedAt, endedAt }: Pick<Call, 'startedAt' | 'endedAt'>): number => endedAt - startedAt;

async function measureCrowd(contest: Contest, contestant: Contestant, crowd: Crowd): Promise<Record<Quantity, number>> {
  const { startAt, calls, reads } = await contest.run([contestant], { ...crowd, ms: LEAD_MS + crowd.ms });
  if (crowd.hasBadItems && calls.every(({ error }) => error === undefined))
    throw new Error(`${CASES[contestant]} was too slow to reach a bad item. Measure for longer.`);
  const from = startAt + LEAD_MS;
  // The calls that end after the deadline count for the latency, because they include the slowest.
  const sales = calls.filter(({ endedAt, error }) => endedAt >= from && error === undefined);
  return {
    'sales/s': sales.filter(({ endedAt }) => endedAt < from + crowd.ms).length / (crowd.ms / 1000),
    'p99 ms': percentile(sales.map(getDuration), 99),
    'read p90 ms': percentile(reads.filter(({ startedAt }) => startedAt >= from).map(getDuration), 90),
  };
}

/** One caller alternates between the two methods, so that a change in the machine's speed affects both. */
async function measureAlone(contest: Contest, ms: number): Promise<Metrics> {
  const pair = ['locked', 'batch'] as const;
  const { calls } = await contest.run(pair, { buyers: 1, ms: ms * pair.length });
  return Object.fromEntries(
    pair.map((each) => [
      ALONE_METRICS[each],
      median(calls.filter(({ contestant }) => contestant === each).map(getDuration)),
    ]),
  );
}

async function measureContestant(contest: Contest, contestant: Contestant, ms: number): Promise<Metrics> {
  const metrics: Record<string, number> = {};
  for (const buyers of CROWDS)
    for (const [quantity, value] of Object.entries(await measureCrowd(contest, contestant, { buyers, ms })))
      metrics[getMetric(buyers, quantity as Quantity)] = value;
  if (contestant === 'rowLock' || contestant === 'batch') {
    const crowd = { buyers: LARGEST_CROWD, ms, hasBadItems: true };
    metrics[BAD_ITEMS_METRIC] = (await measureCrowd(contest, contestant, crowd))['sales/s'];
  }
  return contestant === 'batch' ? { ...metrics, ...(await measureAlone(contest, ms)) } : metrics;
}

export function sqlSale(engine: SqlEngine): Benchmark {
  let contest: Contest;
  return {
    name: `${ENGINE_NAMES[engine]}, a sale of one hot product: ${CROWDS.join(', ')} buyers in ${String(PROCESSES)} processes`,
    settings:
      `lower the stock, insert an order and commit, with TypeORM; a proxy adds ${String(DELAY_MS)} ms to each round trip; ` +
      `a batch has at most ${String(BATCH_SIZE)} items; nestjs-locked and SET NX lock in Redis; ` +
      `long handover: a handOver.time of ${String(LONG_HANDOVER_MS)} ms; ` +
      'read: another product, through the same pool; checks the stock, the orders and the result of every call',
    better: 'more',
    ownCases: [CASES.locked, CASES.batch],
    around: (runRounds) =>
      withContest(engine, (started) => {
        contest = started;
        return runRounds();
      }),
    cases: Object.fromEntries(
      Object.entries(CASES).map(([contestant, name]) => [
        name,
        ({ ms }) => measureContestant(contest, contestant as Contestant, ms),
      ]),
    ),
  };
}
