import { ADVISORY_LOCKS, IN_DATABASE, ROW_LOCK, SET_NX } from '../sql/fenced/case-names.js';
import { formatTable, formatValue } from '../support/format.js';
import { getMedian, getRatio, LOCKED } from './comparisons.js';
import { formatEffect } from './effect.js';
import { readResult } from './results.js';

const ROUND_TRIPS = 'fence-round-trips';

/** The label of each case. */
const LOCKS = {
  [ROW_LOCK]: `\`${ROW_LOCK}\``,
  [ADVISORY_LOCKS.postgres]: `\`${ADVISORY_LOCKS.postgres}\``,
  [SET_NX]: `\`${SET_NX}\`, unfenced`,
  [LOCKED]: `**${LOCKED}, on Redis**`,
  [IN_DATABASE]: `**${LOCKED}, on PostgreSQL**`,
};

function renderNewProducts(): string {
  const benchmark = 'postgres-new-products';
  const rows = Object.entries(LOCKS).map(([subject, label]) => {
    const value = (metric: string): string => formatValue(getMedian(benchmark, subject, metric));
    const ratio = formatEffect(getRatio({ benchmark, subject, baseline: ROW_LOCK, metric: 'sales/s' }));
    return [label, value('round trips'), value('sales/s'), subject === ROW_LOCK ? '' : ratio];
  });
  return formatTable(['lock', 'round trips', 'sales/s', 'ratio'], rows);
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

export function renderFencedBlocks(): Record<string, string> {
  return { 'new-products': renderNewProducts(), [ROUND_TRIPS]: renderAddedTrips() };
}
