import { formatTable } from '../support/format.js';
import { getMedian, LOCKED } from './comparisons.js';

const BENCHMARKS = {
  'exclusive, on Redis': 'redis-exclusive-10000',
  'exclusive, on PostgreSQL': 'postgres-exclusive-10000',
  'shared, on PostgreSQL': 'postgres-shared-10000',
};
const METRICS = ['held to the end', 'refused', 'lost'];

export function renderHeldKeys(): string {
  const rows = Object.entries(BENCHMARKS).map(([label, benchmark]) => [
    label,
    ...METRICS.map((metric) => getMedian(benchmark, LOCKED, metric).toLocaleString('en')),
  ]);
  return formatTable(['locks', ...METRICS], rows);
}
