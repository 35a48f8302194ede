import { formatTable, formatValue } from '../support/format.js';
import { countFailedCalls } from '../support/samples.js';
import { getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { formatEffect } from './effect.js';
import { readResult } from './results.js';

const WAIT = 'wait p99 ms';

const BACKENDS = [
  { label: 'Redis', benchmark: 'redis-load-120' },
  { label: 'PostgreSQL', benchmark: 'postgres-load-120' },
  { label: 'MongoDB', benchmark: 'mongodb-load-60' },
];

/** The cases that the page does not call by their names. */
const LABELS: Readonly<Record<string, string>> = {
  pg_advisory_lock: 'advisory lock',
  'bare lock with polling': '`insertOne`',
};

/** Lists every lock that was measured with nestjs-locked, so that the page cannot leave one out. */
function listPeers(benchmark: string): string[] {
  const names = new Set(readResult(benchmark)?.rows.map((row) => row.case));
  return [...names].filter((name) => name !== LOCKED && name !== 'no lock');
}

const getRate = (benchmark: string): string => benchmark.replace(/^.*-/, '');
const wait = (benchmark: string, name: string): string => formatValue(Math.round(getMedian(benchmark, name, WAIT)));

export function renderWaits(): string {
  const rows = BACKENDS.flatMap(({ label, benchmark }) => {
    const countFailures = (name: string): number => countFailedCalls(getCase(benchmark, name));
    const results = (name: string): string[] => [
      ...['handoff p50 ms', 'wait p50 ms'].map((metric) => getMedian(benchmark, name, metric).toFixed(1)),
      wait(benchmark, name),
      countFailures(name).toLocaleString('en'),
    ];
    return [
      [`${label}, ${getRate(benchmark)}`, `**${LOCKED}**`, ...results(LOCKED), ''],
      ...listPeers(benchmark).map((baseline) => {
        const text = LABELS[baseline] ?? baseline;
        const { variant } = getCase(benchmark, baseline);
        const hasFailures = countFailures(baseline) + countFailures(LOCKED) > 0;
        const ratio = hasFailures
          ? 'none'
          : formatEffect(getRatio({ benchmark, baseline, subject: LOCKED, metric: WAIT }));
        return ['', variant ? `${text}, ${variant}` : text, ...results(baseline), ratio];
      }),
    ];
  });
  return formatTable(
    ['backend, requests/s', 'lock', 'handoff', 'median wait', 'p99 wait', 'failed calls', 'ratio of p99'],
    rows,
  );
}
