import { CASES, type Contestant, CROWDS, getMetric, LARGEST_CROWD } from '../sql/sale/names.js';
import { formatValue } from '../support/format.js';
import { getMedian } from './comparisons.js';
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
  const [few, many] = [CROWDS[0], LARGEST_CROWD];
  const sales = (contestant: Contestant, buyers: number = many): string => formatValue(getSales(contestant, buyers));
  const manual = getSales('manualBatch', many) > getSales('batch', many) ? 'is faster still' : 'is no faster';
  return [
    `With ${String(many)} buyers for one item, \`batch\` makes **${sales('batch')} sales per second**, and a row lock ${sales('rowLock')}.`,
    '',
    `![${describeChart()}](${CHART_FILE})`,
    '',
    'Four processes sell with TypeORM: a sale lowers the stock and inserts an order, without a payment. Each round trip takes',
    `at least 1 ms, and the locks of \`@Locked\` and \`SET NX\` are in Redis (\`npm run bench -- ${BENCHMARK}\`; [all figures](docs/reference/performance.md#a-hot-product), also for MariaDB).`,
    '',
    '- **Without a crowd, prefer [a row lock](docs/guides/do-i-need-a-lock.md#a-row-lock)** for one short transaction on a row that exists. It is just as safe,',
    `  and makes ${sales('rowLock', few)} sales per second with ${String(few)} buyers, where \`@Locked\` makes ${sales('locked', few)}, or ${sales('batch', few)} with \`batch\`.`,
    '- **[An atomic UPDATE](docs/guides/do-i-need-a-lock.md#an-atomic-update) is simpler**, if your rule fits into one statement.',
    `- **A row lock with hand-written batching ${manual}.** You then write the queue, its timeouts and the handling of a bad item.`,
  ].join('\n');
}
