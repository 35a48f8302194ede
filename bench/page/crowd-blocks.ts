import { getCaseNames, OVERLOAD, RATES } from '../crowd/cases.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian } from './comparisons.js';

const DATABASES = { PostgreSQL: 'postgres-crowd', MariaDB: 'mariadb-crowd' };
const BUSY = 'machine busy %';
const SATURATED_PERCENT = 90;

function selectRate(benchmark: string): number {
  const rate = RATES.find((each) => getMedian(benchmark, getCaseNames(each).normal, BUSY) < SATURATED_PERCENT);
  if (rate === undefined) throw new Error(`Every rate of ${benchmark} saturated the machine. Measure on an idle one.`);
  return rate;
}

export function renderCrowdBlocks(): Record<string, string> {
  const answers: string[][] = [];
  const cpu: string[][] = [];
  for (const [database, benchmark] of Object.entries(DATABASES)) {
    const rate = selectRate(benchmark);
    const names = getCaseNames(rate);
    const list = (name: string, metrics: readonly string[]): string[] =>
      metrics.map((metric) => formatValue(Math.round(getMedian(benchmark, name, metric))));
    const listAnswers = (name: string): string[] => list(name, ['sold', 'status 503', 'no answer', 'p50 ms', 'p99 ms']);
    answers.push(
      [database, `**${rate}**`, ...listAnswers(names.normal)],
      ['', formatValue(OVERLOAD * rate), ...listAnswers(names.overload)],
    );
    const shares = list(names.normal, ['CPU shop', 'CPU database', 'CPU Redis', 'CPU buyers', BUSY]);
    cpu.push([database, ...shares.map((share) => `${share} %`)]);
  }
  return {
    crowd: formatTable(['database', 'buyers/s', 'sold', 'status 503', 'no answer', 'median, ms', 'p99, ms'], answers),
    'crowd-cpu': formatTable(['database', 'shop', 'database server', 'Redis', 'buyers', 'machine busy'], cpu),
  };
}
