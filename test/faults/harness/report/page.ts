import { renderComparison } from '../comparison/section.js';
import { FAULTS } from '../faults/index.js';
import { type Cell, getCellId, getOutcome } from './cell.js';
import { joinSections, table } from './markdown.js';
import { FAULT_LIST, FAULT_NOTES, INTRODUCTION, LIMITS, METHOD, PICTURE, REPRODUCTION, RULES } from './page.texts.js';
import type { Results } from './result-store.js';
import { renderSummary } from './summary.js';

/** Renders docs/reference/faults.md. */
export function renderPage({ cells, comparison }: Results): string {
  return joinSections([
    INTRODUCTION,
    renderSummary(cells),
    PICTURE,
    LIMITS,
    renderLimitsSeen(cells),
    renderComparison(comparison),
    METHOD,
    FAULT_LIST,
    table(FAULTS, [
      ['ID', ({ id }) => id],
      ['Name', ({ name }) => name],
      ['Description', ({ description }) => description],
    ]),
    FAULT_NOTES,
    RULES,
    REPRODUCTION,
  ]);
}

function renderLimitsSeen(cells: readonly Cell[]): string {
  const seen = cells.filter((cell) => getOutcome(cell) === 'limited' && Object.keys(cell.excused).length > 0);
  return `Cells in which this run saw a violation within a known limit: ${seen.map(getCellId).join(', ') || 'none'}.`;
}
