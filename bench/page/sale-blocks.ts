import { ADVISORY_LOCKS, IN_DATABASE, ROW_LOCK, SET_NX, WITH_TYPEORM } from '../sql/fenced/case-names.js';
import { ENGINE_NAMES } from '../sql/support/cases.js';
import { formatRatio, formatTable, formatValue } from '../support/format.js';
import { getLabel } from '../support/samples.js';
import { getCase, getMedian, getRatio, LOCKED } from './comparisons.js';
import { readResult } from './results.js';

const ROUND_TRIPS = 'fence-round-trips';
const ENGINES = ['postgres', 'mariadb'] as const;
const SUBJECTS = {
  [LOCKED]: '**pool, Redis lock**',
  [WITH_TYPEORM]: '**TypeORM, Redis lock**',
  [IN_DATABASE]: '**pool, database lock**',
};

function renderSales(workload: 'busy' | 'new', columns: readonly string[]): string {
  const metric = `${workload}: sales/s`;
  const rows = ENGINES.flatMap((engine) => {
    const benchmark = `${engine}-sale`;
    const peers = [ROW_LOCK, ADVISORY_LOCKS[engine], SET_NX];
    const values = (name: string): string[] =>
      columns.map((column) => formatValue(getMedian(benchmark, name, `${workload}: ${column}`)));
    const label = (name: string): string => getLabel({ ...getCase(benchmark, name), case: `\`${name}\`` });
    return [
      ...peers.map((name) => [label(name), ...values(name), ...peers.map(() => '')]),
      ...Object.entries(SUBJECTS).map(([subject, text]) => [
        ...[text, ...values(subject)],
        ...peers.map((baseline) => formatRatio(getRatio({ benchmark, subject, baseline, metric }))),
      ]),
    ].map((cells, i) => [i === 0 ? ENGINE_NAMES[engine] : '', ...cells]);
  });
  return formatTable(['database', 'lock', ...columns, 'to `FOR UPDATE`', 'to the advisory lock', 'to `SET NX`'], rows);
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

export function renderSaleBlocks(): Record<string, string> {
  const times = ENGINES.map(
    (engine) => `${formatValue(getMedian(`${engine}-sale`, ROW_LOCK, 'SELECT 1, ms'))} ms on ${ENGINE_NAMES[engine]}`,
  );
  return {
    'sale-delay': `Through the proxy, \`SELECT 1\` takes ${times.join(' and ')}.`,
    'sale-busy': renderSales('busy', ['round trips', 'serial', 'sales/s']),
    'sale-new': renderSales('new', ['round trips', 'sales/s']),
    [ROUND_TRIPS]: renderAddedTrips(),
  };
}
