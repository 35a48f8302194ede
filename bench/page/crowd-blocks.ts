import { BUSY, getCaseNames, isSustained, OVERLOAD, RATES } from '../crowd/cases.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian } from './comparisons.js';

const DATABASES = { PostgreSQL: 'postgres-crowd', MariaDB: 'mariadb-crowd' };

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

function findSustainedRate(benchmark: string): number | undefined {
  return RATES.find((rate) => isSustained((metric) => getMedian(benchmark, getCaseNames(rate).normal, metric)));
}

export function renderCrowdBlocks(): Record<string, string> {
  const answers: string[][] = [];
  const cpu: string[][] = [];
  for (const [database, benchmark] of Object.entries(DATABASES)) {
    const sustained = findSustainedRate(benchmark);
    const rate = sustained ?? Math.min(...RATES);
    const names = getCaseNames(rate);
    const list = (name: string, metrics: readonly string[]): string[] =>
      metrics.map((metric) => formatValue(Math.round(getMedian(benchmark, name, metric))));
    const listAnswers = (name: string): string[] => list(name, Object.values(ANSWER_COLUMNS));
    answers.push(
      [database, sustained ? `**${rate}**` : `${rate}, not sustained`, ...listAnswers(names.normal)],
      ['', formatValue(OVERLOAD * rate), ...listAnswers(names.overload)],
    );
    const shares = list(names.normal, ['CPU shop', 'CPU database', 'CPU Redis', 'CPU buyers', BUSY]);
    cpu.push([database, ...shares.map((share) => `${share} %`)]);
  }
  return {
    crowd: formatTable(['database', 'buyers/s', ...Object.keys(ANSWER_COLUMNS)], answers),
    'crowd-cpu': formatTable(['database', 'shop', 'database server', 'Redis', 'buyers', 'machine busy'], cpu),
  };
}
