import { isDeepStrictEqual } from 'node:util';
import { formatTable, formatValue } from '../support/format.js';
import { median } from '../support/statistics.js';
import { LOCKED } from './comparisons.js';
import { formatEffect } from './effect.js';
import { getRowRatio, type SummaryRow } from './summary-rows.js';

export function renderSummary(rows: readonly SummaryRow[]): string {
  const cells = rows.map((row, i) => {
    const formatSide = (side: 'baseline' | 'subject'): string =>
      isDeepStrictEqual(row[side], rows[i - 1]?.[side]) ? 'as above' : formatValue(median(row[side]));
    return [
      row.label,
      row.comparedWith,
      row.unit,
      formatSide('baseline'),
      formatSide('subject'),
      formatEffect(getRowRatio(row)),
    ];
  });
  return formatTable(['cost of', 'compared with', 'unit', 'baseline', LOCKED, 'ratio'], cells);
}
