import Table from 'cli-table3';
import type { Benchmark } from './benchmark.js';
import { formatRatio, formatValue } from './format.js';
import {
  countFailedCalls,
  FAILED_CALLS,
  getLabel,
  getSpread,
  listRatios,
  listValues,
  type Samples,
  selectBestVariants,
} from './samples.js';
import { median } from './statistics.js';

/**
 * Prints the median of each metric, and its ratio to the first case unless the cases are independent, or a call of
 * either case has failed.
 *
 * @param all whether to show all variants of each case instead of only the best
 */
export function printSamples(rows: readonly Samples[], bench: Benchmark, all: boolean): void {
  const { better, hasIndependentCases, conclude } = bench;
  const best = selectBestVariants(rows, better);
  const baseline = hasIndependentCases ? undefined : best[0];
  const names = [...new Set(rows.flatMap(({ metrics }) => Object.keys(metrics)))];
  const table = new Table({ head: ['', ...names], style: { head: [], border: [] } });
  for (const row of all ? rows : best) {
    const hasRatios = baseline && row !== baseline && countFailedCalls(row) + countFailedCalls(baseline) === 0;
    const cells = names.map((name) => {
      if (name === FAILED_CALLS) return `${formatValue(countFailedCalls(row))} in all`;
      const value = median(listValues(row, name).filter((each) => !Number.isNaN(each)));
      if (Number.isNaN(value)) return '';
      const ratios = hasRatios ? listRatios(row, baseline, name) : [NaN];
      return formatValue(value) + (ratios.every(Number.isFinite) ? `\n${formatRatio(getSpread(ratios))}` : '');
    });
    table.push([getLabel(row), ...cells]);
  }
  const legend = baseline ? ' Below each: its ratio to the first case, with the range of the rounds.' : '';
  console.log(`${table.toString()}\nMedians.${legend}`);
  if (conclude) console.log(conclude(best));
}
