import Table from 'cli-table3';
import type { Benchmark } from './benchmark.js';
import { formatRatio, formatValue } from './format.js';
import { getLabel, getSpread, listRatios, listValues, type Samples, selectBestVariants } from './samples.js';
import { median } from './statistics.js';

/**
 * Prints the median of each metric, and its ratio to the first case.
 *
 * @param all whether to show all variants of each case instead of only the best
 */
export function printSamples(rows: readonly Samples[], better: Benchmark['better'], all: boolean): void {
  const best = selectBestVariants(rows, better);
  const [baseline] = best;
  const names = [...new Set(rows.flatMap(({ metrics }) => Object.keys(metrics)))];
  const table = new Table({ head: ['', ...names], style: { head: [], border: [] } });
  for (const row of all ? rows : best) {
    const cells = names.map((name) => {
      const value = median(listValues(row, name).filter((each) => !Number.isNaN(each)));
      if (Number.isNaN(value)) return '';
      const ratios = baseline && row !== baseline ? listRatios(row, baseline, name) : [NaN];
      return formatValue(value) + (ratios.every(Number.isFinite) ? `\n${formatRatio(getSpread(ratios))}` : '');
    });
    table.push([getLabel(row), ...cells]);
  }
  console.log(`${table.toString()}\nMedians. Below each: its ratio to the first case, with the range of the rounds.`);
}
