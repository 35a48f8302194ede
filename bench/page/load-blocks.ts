import { formatTable, formatValue } from '../support/format.js';
import { countFailedCalls } from '../support/samples.js';
import { getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { formatEffect } from './effect.js';

const WAIT = 'wait p99 ms';

/** `peers` maps the cases with which nestjs-locked is compared to their labels. */
const BACKENDS: readonly { label: string; benchmark: string; peers: Readonly<Record<string, string>> }[] = [
  { label: 'Redis', benchmark: 'redis-load-120', peers: { Verrou: 'Verrou', 'redis-semaphore': 'redis-semaphore' } },
  { label: 'PostgreSQL', benchmark: 'postgres-load-120', peers: { pg_advisory_lock: 'advisory lock' } },
  { label: 'MongoDB', benchmark: 'mongodb-load-60', peers: {} },
];

const getRate = (benchmark: string): string => benchmark.replace(/^.*-/, '');
const wait = (benchmark: string, name: string): string => formatValue(Math.round(getMedian(benchmark, name, WAIT)));

export function renderWaits(): string {
  const rows = BACKENDS.flatMap(({ label, benchmark, peers }) => {
    const countFailures = (name: string): number => countFailedCalls(getCase(benchmark, name));
    const results = (name: string): string[] => [
      ...['handoff p50 ms', 'wait p50 ms'].map((metric) => getMedian(benchmark, name, metric).toFixed(1)),
      wait(benchmark, name),
      countFailures(name).toLocaleString('en'),
    ];
    return [
      [`${label}, ${getRate(benchmark)}`, `**${LOCKED}**`, ...results(LOCKED), ''],
      ...Object.entries(peers).map(([baseline, text]) => {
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
