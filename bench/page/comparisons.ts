import {
  getLabel,
  getSpread,
  listRatios,
  listValues,
  type Samples,
  selectBestVariants,
  type Spread,
} from '../support/samples.js';
import { readResult } from './results.js';

export const LOCKED = 'nestjs-locked';
export const NO_HANDOVER = 'nestjs-locked, handover off';

export interface Comparison {
  readonly benchmark: string;
  readonly label: string;
  readonly metric: string;
  /** The case with which nestjs-locked is compared. */
  readonly baseline: string;
  readonly subject: string;
}

export interface Scenario {
  readonly title: string;
  readonly unit: string;
  readonly better: 'more' | 'less';
  readonly comparisons: readonly Comparison[];
}

type Row = readonly [benchmark: string, label: string, baseline: string, metric?: string];

function compare(metric: string, rows: readonly Row[], subject = LOCKED): Comparison[] {
  return rows.map(([benchmark, label, baseline, ownMetric = metric]) => ({
    ...{ benchmark, label, baseline, metric: ownMetric },
    subject: benchmark.startsWith('sqlite') ? 'acquire + release' : subject,
  }));
}

const javaPeers = (workload: string): Row[] => [
  [`redisson-${workload}`, 'Redis: Redisson RLock', 'Redisson RLock'],
  [`redisson-${workload}`, 'Redis: Redisson RFencedLock', 'Redisson RFencedLock'],
  [`zookeeper-${workload}`, 'ZooKeeper: Curator', 'Curator'],
];

const HOT_KEY: readonly Row[] = [
  ['redis-contended', 'Redis: SET NX PX', 'raw SET NX PX'],
  ...javaPeers('contended'),
  ['postgres-contended', 'PostgreSQL: advisory lock', 'pg_advisory_lock'],
  ['mariadb-contended', 'MariaDB: GET_LOCK', 'GET_LOCK'],
];

export const SCENARIOS = {
  uncontended: {
    ...{ title: 'Time of one uncontended lock', unit: 'µs', better: 'less' },
    comparisons: compare('p50 µs', [
      ['redis-new-keys', 'Redis: SET NX PX', 'raw SET NX PX'],
      ['redis-new-keys', 'Redis: Verrou', 'Verrou'],
      ...javaPeers('uncontended'),
      ['postgres-new-keys', 'PostgreSQL: bare', 'bare INSERT + DELETE'],
      ['postgres-new-keys', 'PostgreSQL: bare, asynchronous DELETE', 'bare, DELETE with asynchronous commit'],
      ['mariadb-new-keys', 'MariaDB: bare', 'bare INSERT + DELETE'],
      ['sqlite-uncontended', 'SQLite: bare', 'bare INSERT + DELETE'],
      ['mongodb-uncontended', 'MongoDB: bare', 'bare insertOne + deleteOne'],
      ['cassandra-new-keys', 'Cassandra: bare', 'bare conditional INSERT + DELETE'],
    ]),
  },
  workers: {
    ...{ title: 'Rate of 64 workers on their own keys', unit: 'locks/s', better: 'more' },
    comparisons: compare('pairs/s', [
      ['redis-new-keys', 'Redis: SET NX PX', 'raw SET NX PX', '64 workers, locks/s'],
      ['redis-new-keys', 'Redis: Verrou', 'Verrou', '64 workers, locks/s'],
      ...javaPeers('distinct'),
    ]),
  },
  'hot-key': {
    ...{ title: 'Rate on a hot key, 4 processes × 25 workers', unit: 'grants/s', better: 'more' },
    comparisons: compare('grants/s', HOT_KEY),
  },
  'no-handover': {
    ...{ title: 'Rate on a hot key without local handover', unit: 'grants/s', better: 'more' },
    comparisons: compare('grants/s', HOT_KEY, NO_HANDOVER),
  },
} satisfies Record<string, Scenario>;

/** @param name a case, which its best variant represents, or the label of one variant */
export function getCase(benchmark: string, name: string): Samples {
  const { rows = [], better } = readResult(benchmark) ?? {};
  const samples =
    selectBestVariants(rows, better).find((row) => row.case === name) ?? rows.find((row) => getLabel(row) === name);
  if (samples) return samples;
  throw new Error(`No saved result for "${name}" in ${benchmark}. Run: npm run bench -- --report ${benchmark}`);
}

export function getMedian(benchmark: string, name: string, metric: string): number {
  return getSpread(listValues(getCase(benchmark, name), metric)).median;
}

export function getRatio({ benchmark, subject, baseline, metric }: Omit<Comparison, 'label'>): Spread {
  const ratio = getSpread(listRatios(getCase(benchmark, subject), getCase(benchmark, baseline), metric));
  if (Number.isFinite(ratio.max)) return ratio;
  throw new Error(`A round of ${benchmark} has no ${metric} for "${baseline}". Measure that benchmark again.`);
}

export function isSlower({ better }: Scenario, { median }: Spread): boolean {
  return better === 'less' ? median > 1 : median < 1;
}
