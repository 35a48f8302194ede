import { COST_METRICS, WITHOUT_MODULE } from '../module-cost/names.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { listValues } from '../support/samples.js';
import { median } from '../support/statistics.js';
import { getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { readResult } from './results.js';

const BENCHMARK = 'redis-module-cost';

const ROWS = {
  'modules imported': COST_METRICS.modules,
  'time of the imports, ms': COST_METRICS.importTime,
  'CPU time of a request, µs': COST_METRICS.cpu,
};

/** Subtracts the results of the same round, as a ratio divides them. */
function getAddedCost(metric: string): number {
  const alone = listValues(getCase(BENCHMARK, WITHOUT_MODULE), metric);
  return median(listValues(getCase(BENCHMARK, LOCKED), metric).map((value, round) => value - (alone[round] ?? NaN)));
}

export function renderModuleCost(): string {
  const rows = Object.entries(ROWS).map(([label, metric]) => {
    const alone = getMedian(BENCHMARK, WITHOUT_MODULE, metric);
    const added = getAddedCost(metric);
    const ratio = getRatio({ benchmark: BENCHMARK, metric, baseline: WITHOUT_MODULE, subject: LOCKED });
    return [label, formatValue(alone), formatValue(added), formatRatio(ratio)];
  });
  const version = readResult(BENCHMARK)?.versions['@nestjs/core'] ?? '';
  return formatTable(['cost', `NestJS ${version} alone`, `added by ${LOCKED}`, 'ratio'], rows);
}
