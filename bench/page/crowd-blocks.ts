import { BUSY, getCaseNames, isSustained, OVERLOAD, RATES } from '../crowd/cases.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian } from './comparisons.js';

const BENCHMARK = 'postgres-crowd';

/** The metric of each column. */
const ANSWER_COLUMNS = {
  sold: 'sold',
  'status 503': 'status 503',
  'no answer': 'no answer',
  'gave up': 'gave up',
  median: 'p50 ms',
  p99: 'p99 ms',
  'final median': 'final p50 ms',
  'final p99': 'final p99 ms',
};

/** The metric of each column. */
const CPU_COLUMNS = {
  shop: 'CPU shop',
  PostgreSQL: 'CPU database',
  Redis: 'CPU Redis',
  buyers: 'CPU buyers',
  'machine busy': BUSY,
};

function findSustainedRate(): number | undefined {
  return RATES.find((rate) => isSustained((metric) => getMedian(BENCHMARK, getCaseNames(rate).normal, metric)));
}

function listCells(name: string, columns: Readonly<Record<string, string>>): string[] {
  return Object.values(columns).map((metric) => formatValue(Math.round(getMedian(BENCHMARK, name, metric))));
}

export function renderCrowdBlocks(): Record<string, string> {
  const sustained = findSustainedRate();
  const rate = sustained ?? Math.min(...RATES);
  const { normal, overload } = getCaseNames(rate);

  const answers = [
    [sustained ? `**${rate}**` : `${rate}, not sustained`, ...listCells(normal, ANSWER_COLUMNS)],
    [formatValue(OVERLOAD * rate), ...listCells(overload, ANSWER_COLUMNS)],
  ];
  const shares = listCells(normal, CPU_COLUMNS).map((share) => `${share} %`);
  return {
    crowd: formatTable(['buyers/s', ...Object.keys(ANSWER_COLUMNS)], answers),
    'crowd-cpu': formatTable(Object.keys(CPU_COLUMNS), [shares]),
  };
}
