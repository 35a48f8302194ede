import { CASES, type Contestant, CROWDS, getMetric, LARGEST_CROWD } from '../sql/sale/names.js';
import { formatValue } from '../support/format.js';
import { getMedian, getRatio } from './comparisons.js';
import { isEffect } from './effect.js';
import { type Line, renderLineChart } from './line-chart.js';

export const CHART_FILE = 'docs/images/hot-item.svg';

const BENCHMARK = 'postgres-sale';

const LINES: readonly (Omit<Line, 'values'> & { readonly contestant: Contestant })[] = [
  { contestant: 'batch', label: '@Locked with batch', colour: 'blue', isBold: true },
  { contestant: 'locked', label: '@Locked', colour: 'blue' },
  { contestant: 'rowLock', label: 'row lock', colour: 'orange' },
  { contestant: 'manualBatch', label: 'row lock, batched manually', colour: 'orange', isDashed: true },
  { contestant: 'atomicUpdate', label: 'atomic UPDATE', colour: 'green' },
  { contestant: 'setNx', label: 'SET NX, unfenced', colour: 'grey', isDashed: true },
];

const getSales = (contestant: Contestant, buyers: number): number =>
  getMedian(BENCHMARK, CASES[contestant], getMetric(buyers, 'sales/s'));

const listLines = (): Line[] =>
  LINES.map(({ contestant, ...line }) => ({ ...line, values: CROWDS.map((buyers) => getSales(contestant, buyers)) }));

export function renderChart(): string {
  return renderLineChart({
    title: 'Sales per second of one item, on PostgreSQL (logarithmic axes)',
    xTitle: 'concurrent buyers',
    xs: CROWDS,
    lines: listLines(),
    format: formatValue,
  });
}

function describeChart(): string {
  const list = (values: readonly number[]): string => new Intl.ListFormat('en-GB').format(values.map(formatValue));
  const lines = listLines().map(({ label, values }) => `${label} sells ${list(values)}`);
  return `Sales per second with ${list(CROWDS)} concurrent buyers: ${lines.join('; ')}.`;
}

/** Returns the figures of README.md. Whatever calls a method faster follows the results, which can change. */
export function renderHeadline(): string {
  const sales = (contestant: Contestant): string => formatValue(getSales(contestant, LARGEST_CROWD));
  const metric = getMetric(LARGEST_CROWD, 'sales/s');
  const manual = getRatio({ benchmark: BENCHMARK, metric, baseline: CASES.batch, subject: CASES.manualBatch });
  const isManualFaster = isEffect(manual) && manual.median > 1;
  return [
    `With ${String(LARGEST_CROWD)} buyers for one item, \`batch\` makes **${sales('batch')} sales per second**, and a row lock ${sales('rowLock')}`,
    `(\`npm run bench -- ${BENCHMARK}\`; [method and all figures](docs/reference/performance.md#a-hot-product)).`,
    `A row lock with hand-written batching ${isManualFaster ? 'is faster' : 'is no faster'} than \`batch\`. Without a crowd, prefer`,
    '[a row lock or an atomic UPDATE](docs/guides/do-i-need-a-lock.md) for one short transaction.',
    '',
    `![${describeChart()}](${CHART_FILE})`,
  ].join('\n');
}
