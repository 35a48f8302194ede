import { BAD_ITEMS_METRIC, BATCH_SIZE, CASES, type Contestant, CROWDS, getMetric } from '../sql/sale/names.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio } from './comparisons.js';
import { formatEffect } from './effect.js';

const benchmark = 'postgres-sale';

const LABELS = {
  rowLock: 'row lock',
  atomicUpdate: 'atomic UPDATE',
  setNx: '`SET NX`, unfenced',
  locked: '**`@Locked`**',
  batch: `**\`@Locked\`, \`batch: ${String(BATCH_SIZE)}\`**`,
  manualBatch: 'row lock, batched manually',
} satisfies Partial<Record<Contestant, string>>;
const CONTESTANTS = Object.keys(LABELS) as (keyof typeof LABELS)[];

function value(contestant: Contestant, metric: string): string {
  return formatValue(getMedian(benchmark, CASES[contestant], metric));
}

function ratio(subject: Contestant, baseline: Contestant, metric: string): string {
  if (subject === baseline) return '';
  return formatEffect(getRatio({ benchmark, subject: CASES[subject], baseline: CASES[baseline], metric }));
}

function renderCrowds(): string {
  const rows = CROWDS.flatMap((buyers) =>
    CONTESTANTS.map((contestant, i) => [
      i === 0 ? String(buyers) : '',
      LABELS[contestant],
      value(contestant, getMetric(buyers, 'sales/s')),
      ratio(contestant, 'rowLock', getMetric(buyers, 'sales/s')),
      value(contestant, getMetric(buyers, 'p99 ms')),
      value(contestant, getMetric(buyers, 'read p90 ms')),
    ]),
  );
  return formatTable(['buyers', 'method', 'sales/s', 'ratio', 'p99, ms', 'p90 of a read, ms'], rows);
}

function renderLongHandover(): string {
  const rows = CROWDS.map((buyers) => {
    const metrics = [getMetric(buyers, 'sales/s'), getMetric(buyers, 'p99 ms')];
    const cells = metrics.flatMap((metric) => [value('longHandover', metric), ratio('longHandover', 'locked', metric)]);
    return [String(buyers), ...cells];
  });
  return formatTable(['buyers', 'sales/s', 'ratio of sales', 'p99, ms', 'ratio of p99'], rows);
}

function renderBadItems(): string {
  const row = [
    value('rowLock', BAD_ITEMS_METRIC),
    value('batch', BAD_ITEMS_METRIC),
    ratio('batch', 'rowLock', BAD_ITEMS_METRIC),
  ];
  return formatTable(['row lock, sales/s', '`batch`, sales/s', 'ratio'], [row]);
}

export function renderSaleBlocks(): Record<string, string> {
  return { sales: renderCrowds(), 'long-handover': renderLongHandover(), 'bad-items': renderBadItems() };
}
