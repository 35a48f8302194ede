import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio, LOCKED } from './comparisons.js';
import { renderCrowdBlocks } from './crowd-blocks.js';
import { renderFencedBlocks } from './fenced-blocks.js';
import { renderHeadline } from './headline.js';
import { renderWaits } from './load-blocks.js';
import { renderLockedRoute } from './locked-route-block.js';
import { renderModuleCost } from './module-cost-block.js';
import { renderPeerBlocks } from './peer-blocks.js';
import { PLAN } from './plan.js';
import { readResult } from './results.js';
import { renderSaleBlocks } from './sale-blocks.js';

const NEW_KEYS = 'redis-new-keys';
const HOT_KEY = 'redis-contended';
const RAW = 'raw SET NX PX';

type Row = readonly [label: string, benchmark: string, metric: string, baseline: string, subject?: string];

const UNCONTENDED: readonly Row[] = [
  ['Redis: `SET NX`', NEW_KEYS, 'p50 µs', RAW],
  ['Redis: Verrou', NEW_KEYS, 'p50 µs', 'Verrou'],
  ['PostgreSQL', 'postgres-new-keys', 'p50 µs', 'bare, DELETE with asynchronous commit'],
  ['MariaDB', 'mariadb-new-keys', 'p50 µs', 'bare INSERT + DELETE'],
  ['SQLite', 'sqlite-uncontended', 'p50 µs', 'bare INSERT + DELETE', 'acquire + release'],
  ['MongoDB', 'mongodb-uncontended', 'p50 µs', 'bare insertOne + deleteOne'],
];

const THROUGHPUT: readonly Row[] = [
  ['64 callers in one process, each with its own key', NEW_KEYS, '64 workers, locks/s', RAW],
  ['4 processes with 25 callers each, on one key', HOT_KEY, 'grants/s', RAW],
  ['the same with `handOver: false`', HOT_KEY, 'grants/s', RAW, `${LOCKED}, handover off`],
];

const value = (...args: Parameters<typeof getMedian>): string => formatValue(getMedian(...args));
const ratio = (benchmark: string, metric: string, baseline: string, subject: string): string =>
  formatRatio(getRatio({ benchmark, metric, baseline, subject }));

function renderComparisons(head: readonly string[], rows: readonly Row[]): string {
  return formatTable(
    [...head, 'ratio', 'benchmark'],
    rows.map(([label, benchmark, metric, baseline, subject = LOCKED]) => [
      ...[label, value(benchmark, baseline, metric), value(benchmark, subject, metric)],
      ...[ratio(benchmark, metric, baseline, subject), `\`${benchmark}\``],
    ]),
  );
}

function renderEnvironment(): string {
  const results = PLAN.flatMap(({ name }) => readResult(name) ?? []);
  const namesBySource = new Map<string, string[]>();
  for (const { name } of PLAN) {
    const result = readResult(name);
    if (!result) continue;
    const source = `**Commit ${result.commit}** on ${result.machine}`;
    namesBySource.set(source, [...(namesBySource.get(source) ?? []), `\`${name}\``]);
  }
  const list = (texts: readonly string[]): string => [...new Set(texts)].join(', ');
  const versions = results.flatMap((result) => Object.entries(result.versions).map((pair) => pair.join(' ')));
  return [
    ...[...namesBySource].map(([source, names]) => `- ${source}: ${list(names)}`),
    `- **Versions:** ${list(versions)}`,
  ].join('\n');
}

/** Returns the generated parts of the performance page and of README.md, by the name in their markers. */
export function renderBlocks(): Record<string, string> {
  return {
    ...renderSaleBlocks(),
    ...renderCrowdBlocks(),
    ...renderFencedBlocks(),
    ...renderPeerBlocks(),
    'module-cost': renderModuleCost(),
    'locked-route': renderLockedRoute(),
    waits: renderWaits(),
    uncontended: renderComparisons(['backend', 'baseline, µs', `${LOCKED}, µs`], UNCONTENDED),
    throughput: renderComparisons(['workload', '`SET NX`, locks/s', `${LOCKED}, locks/s`], THROUGHPUT),
    environment: renderEnvironment(),
    figures: renderHeadline(),
  };
}
