import { ROUTE_LOCKS, ROUTE_METRIC } from '../locked-route/names.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio } from './comparisons.js';

const benchmark = 'redis-locked-route';

export function renderLockedRoute(): string {
  const [baseline] = ROUTE_LOCKS;
  const rows = ROUTE_LOCKS.map((subject) => [
    `\`${subject}\``,
    formatValue(getMedian(benchmark, subject, ROUTE_METRIC)),
    subject === baseline ? '' : formatRatio(getRatio({ benchmark, subject, baseline, metric: ROUTE_METRIC })),
  ]);
  return formatTable(['lock', 'CPU time of a request, µs', 'ratio'], rows);
}
