import { GROWTH, GROWTH_METRICS, MAX_GROWTH } from '../growth/names.js';
import { formatTable } from '../support/format.js';
import { getMedian } from './comparisons.js';
import { readResult } from './results.js';

/** Shows the steepest use of each group, and every other use that grows too much. */
export function renderGrowth(): string {
  const result = readResult(GROWTH);
  if (!result) return `To fill in this table, run \`npm run bench -- --report ${GROWTH}\`.`;

  const uses = result.rows.map(({ case: label }) => {
    const [group = '', name = ''] = label.split(/: (.*)/);
    const size = getMedian(GROWTH, label, GROWTH_METRICS.size);
    return { group, name, size, growth: getMedian(GROWTH, label, GROWTH_METRICS.growth) };
  });

  const rows = [...new Set(uses.map(({ group }) => group))].flatMap((group) => {
    const members = uses.filter((use) => use.group === group).sort((a, b) => b.growth - a.growth);
    const shown = members.filter(({ growth }, rank) => rank === 0 || growth > MAX_GROWTH);

    return shown.map(({ name, size, growth }, rank) => [
      rank === 0 ? group : '',
      rank === 0 ? String(members.length) : '',
      name,
      size.toLocaleString('en'),
      growth.toFixed(1),
    ]);
  });
  return formatTable(['group', 'uses', 'steepest use', 'n', 'growth'], rows);
}
