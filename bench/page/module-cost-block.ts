import { COST_METRICS, INTERCEPTED, PLAIN } from '../module-cost/names.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { listValues } from '../support/samples.js';
import { median } from '../support/statistics.js';
import { type Comparison, getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { readResult } from './results.js';

const benchmark = 'redis-module-cost';

const ROWS: Readonly<Record<string, Comparison>> = {
  'modules imported': { benchmark, ...PLAIN, metric: COST_METRICS.modules },
  'time of the imports, ms': { benchmark, ...PLAIN, metric: COST_METRICS.importTime },
  'CPU time of a request, µs': { benchmark, ...PLAIN, metric: COST_METRICS.cpu },
  'the same with another global interceptor, µs': { benchmark, ...INTERCEPTED, metric: COST_METRICS.cpu },
};

/** Subtracts the results of the same round, as a ratio divides them. */
function getAddedCost({ baseline, subject, metric }: Comparison): number {
  const alone = listValues(getCase(benchmark, baseline), metric);
  return median(listValues(getCase(benchmark, subject), metric).map((value, round) => value - (alone[round] ?? NaN)));
}

export function renderModuleCost(): string {
  const rows = Object.entries(ROWS).map(([label, comparison]) => [
    label,
    formatValue(getMedian(benchmark, comparison.baseline, comparison.metric)),
    formatValue(getAddedCost(comparison)),
    formatRatio(getRatio(comparison)),
  ]);
  const version = readResult(benchmark)?.versions['@nestjs/core'] ?? '';
  return formatTable(['cost', `NestJS ${version} alone`, `added by ${LOCKED}`, 'ratio'], rows);
}
