import {
  ADVISORY_LOCKS,
  CPU_METRICS,
  IN_DATABASE,
  onTypeorm,
  ROW_LOCK,
  SET_NX,
  WITH_TYPEORM,
} from '../sql/fenced/case-names.js';
import { ENGINE_NAMES } from '../sql/support/cases.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio, LOCKED } from './comparisons.js';
import { readResult } from './results.js';

const ROUND_TRIPS = 'fence-round-trips';
const ENGINES = ['postgres', 'mariadb'] as const;
const SUBJECTS = {
  [LOCKED]: '**pool, Redis lock**',
  [WITH_TYPEORM]: '**TypeORM, Redis lock**',
  [IN_DATABASE]: '**pool, database lock**',
};

function renderCpu(): string {
  const rows = ENGINES.flatMap((engine) =>
    Object.entries(CPU_METRICS).map(([operation, metric]) => [
      `${ENGINE_NAMES[engine]}, ${operation}`,
      ...[SET_NX, LOCKED].map((name) => formatValue(getMedian(`${engine}-cpu`, name, metric))),
      formatRatio(getRatio({ benchmark: `${engine}-cpu`, subject: LOCKED, baseline: SET_NX, metric })),
    ]),
  );
  return formatTable(['operation', '`SET NX`, µs', `${LOCKED}, µs`, 'ratio'], rows);
}

function renderSales(engine: (typeof ENGINES)[number]): string {
  const benchmark = `${engine}-sale`;
  const peers = [ROW_LOCK, ADVISORY_LOCKS[engine], SET_NX].flatMap((name): [string, string][] => [
    [name, `driver, \`${name}\``],
    [onTypeorm(name), `TypeORM, \`${name}\``],
  ]);
  const rows = [...peers, ...Object.entries(SUBJECTS)].map(([subject, label]) => {
    const value = (metric: string): string => formatValue(getMedian(benchmark, subject, metric));
    const rate = (metric: string): string[] => [
      value(metric),
      subject === ROW_LOCK ? '' : formatRatio(getRatio({ benchmark, subject, baseline: ROW_LOCK, metric })),
    ];
    return [label, value('new: round trips'), ...rate('busy: sales/s'), ...rate('new: sales/s')];
  });
  return formatTable(
    [ENGINE_NAMES[engine], 'round trips', 'one product, sales/s', 'ratio', 'new products, sales/s', 'ratio'],
    rows,
  );
}

function renderAddedTrips(): string {
  const columns = ['1 known key', '1 new key', '10 new keys'];
  return formatTable(
    ['client', ...columns],
    (readResult(ROUND_TRIPS)?.rows ?? []).map(({ case: name }) => [
      name,
      ...columns.map((column) => formatValue(getMedian(ROUND_TRIPS, name, column))),
    ]),
  );
}

/** The table of README.md. */
export function renderSaleHeadline(): string {
  const peers = [ROW_LOCK, SET_NX].map(onTypeorm);
  const workloads = { 'one product': 'busy: sales/s', 'a new product each time': 'new: sales/s' };
  const rows = ENGINES.flatMap((engine) =>
    Object.entries(workloads).map(([workload, metric]) => [
      `${ENGINE_NAMES[engine]}, ${workload}`,
      ...[WITH_TYPEORM, ...peers].map((name) => formatValue(getMedian(`${engine}-sale`, name, metric))),
    ]),
  );
  return formatTable(
    ['Sales per second, all with TypeORM', `${LOCKED}, fenced`, 'Row lock', '`SET NX`, unfenced'],
    rows,
  );
}

export function renderSaleBlocks(): Record<string, string> {
  return {
    sales: ENGINES.map(renderSales).join('\n\n'),
    cpu: renderCpu(),
    [ROUND_TRIPS]: renderAddedTrips(),
  };
}
