import {
  ALONE_METRICS,
  BAD_ITEMS_METRIC,
  BATCH_SIZE,
  CASES,
  type Contestant,
  CROWDS,
  getMetric,
} from '../sql/sale/names.js';
import { ENGINE_NAMES, ENGINES } from '../sql/support/cases.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { getSpread, listValues } from '../support/samples.js';
import { getCase, getMedian, getRatio } from './comparisons.js';

type Engine = (typeof ENGINES)[number];

const LABELS = {
  rowLock: 'row lock',
  atomicUpdate: 'atomic UPDATE',
  setNx: '`SET NX`, unfenced',
  locked: '**`@Locked`**',
  batch: `**\`@Locked\`, \`batch: ${String(BATCH_SIZE)}\`**`,
  manualBatch: 'row lock, batched manually',
} satisfies Partial<Record<Contestant, string>>;
const CONTESTANTS = Object.keys(LABELS) as (keyof typeof LABELS)[];

const value = (engine: Engine, contestant: Contestant, metric: string): string =>
  formatValue(getMedian(`${engine}-sale`, CASES[contestant], metric));
const ratioToRowLock = (engine: Engine, contestant: Contestant, metric: string): string =>
  contestant === 'rowLock'
    ? ''
    : formatRatio(
        getRatio({ benchmark: `${engine}-sale`, subject: CASES[contestant], baseline: CASES.rowLock, metric }),
      );

function renderCrowds(engine: Engine): string {
  const rows = CROWDS.flatMap((buyers) =>
    CONTESTANTS.map((contestant, i) => [
      i === 0 ? `${String(buyers)} buyers` : '',
      LABELS[contestant],
      value(engine, contestant, getMetric(buyers, 'sales/s')),
      ratioToRowLock(engine, contestant, getMetric(buyers, 'sales/s')),
      value(engine, contestant, getMetric(buyers, 'p99 ms')),
      value(engine, contestant, getMetric(buyers, 'read p90 ms')),
    ]),
  );
  return formatTable([ENGINE_NAMES[engine], 'method', 'sales/s', 'ratio', 'p99, ms', 'p90 of a read, ms'], rows);
}

function renderAlone(): string {
  const rows = ENGINES.map((engine) => {
    const samples = getCase(`${engine}-sale`, CASES.batch);
    const without = listValues(samples, ALONE_METRICS.locked);
    const ratios = listValues(samples, ALONE_METRICS.batch).map((ms, round) => ms / (without[round] ?? NaN));
    const times = [ALONE_METRICS.locked, ALONE_METRICS.batch].map((metric) => value(engine, 'batch', metric));
    return [ENGINE_NAMES[engine], ...times, formatRatio(getSpread(ratios))];
  });
  return formatTable(['database', 'without `batch`, ms', 'with `batch`, ms', 'ratio'], rows);
}

function renderBadItems(): string {
  const rows = ENGINES.map((engine) => [
    ENGINE_NAMES[engine],
    value(engine, 'rowLock', BAD_ITEMS_METRIC),
    value(engine, 'batch', BAD_ITEMS_METRIC),
    ratioToRowLock(engine, 'batch', BAD_ITEMS_METRIC),
  ]);
  return formatTable(['database', 'row lock, sales/s', '`batch`, sales/s', 'ratio'], rows);
}

export function renderSaleBlocks(): Record<string, string> {
  return { sales: ENGINES.map(renderCrowds).join('\n\n'), alone: renderAlone(), 'bad-items': renderBadItems() };
}
