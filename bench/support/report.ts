import Table from 'cli-table3';
import type { Benchmark, Metrics, Measure, Scale } from './benchmark.js';
import { median } from './statistics.js';

export interface ReportOptions {
  readonly rounds: number;
  readonly scale: Scale;
  /** Show all variants of each case instead of only the best. */
  readonly all: boolean;
  /** Comma-separated strings. Only the first case and the cases whose names contain one of them are run. */
  readonly only: string;
}

/** One variant of a case, and its results in each round. */
interface Row {
  readonly caseName: string;
  readonly label: string;
  readonly measure: Measure;
  readonly rounds: Metrics[];
}

/**
 * Measures all cases in interleaved rounds and prints the medians. The ratio to the first case is computed per round.
 */
export async function report(bench: Benchmark, { rounds, scale, all, only }: ReportOptions): Promise<void> {
  console.log(`\n${bench.name}\n  ${bench.settings}\n  ${String(rounds)} rounds, interleaved; medians`);
  const rows = createRows(bench).filter(
    ({ caseName }, _, [first]) =>
      caseName === first?.caseName || only.split(',').some((text) => caseName.includes(text)),
  );
  for (let round = 1; round <= rounds; round++) {
    for (const { label, measure, rounds: results } of rows) {
      process.stderr.write(`  round ${String(round)}/${String(rounds)}: ${label} …\n`);
      results.push(await measure(scale));
    }
  }
  const best = selectBestVariants(rows, bench.better);
  printTable(all ? rows : best, best[0]);
}

function createRows({ cases }: Benchmark): Row[] {
  return Object.entries(cases).flatMap(([caseName, entry]) => {
    if (typeof entry === 'function') return [{ caseName, label: caseName, measure: entry, rounds: [] }];
    return Object.entries(entry).map(([variant, measure]) => ({
      caseName,
      label: `${caseName}, ${variant}`,
      measure,
      rounds: [],
    }));
  });
}

/** Selects the variant with the best median for each case, and keeps the order of the cases. */
function selectBestVariants(rows: readonly Row[], better: Benchmark['better']): Row[] {
  const sign = better === 'less' ? -1 : 1;
  const best = new Map<string, Row>();
  for (const row of rows) {
    const current = best.get(row.caseName);
    if (!current || sign * getFirstMetricMedian(row) > sign * getFirstMetricMedian(current))
      best.set(row.caseName, row);
  }
  return [...best.values()];
}

function getFirstMetricMedian({ rounds }: Row): number {
  return median(rounds.flatMap((metrics) => Object.values(metrics)[0] ?? []));
}

function printTable(rows: readonly Row[], baseline: Row | undefined): void {
  const names = [...new Set(rows.flatMap(({ rounds }) => rounds).flatMap((metrics) => Object.keys(metrics)))];
  const table = new Table({ head: ['', ...names], style: { head: [], border: [] } });
  for (const row of rows) {
    const cells = names.map((name) => {
      const value = formatNumber(median(row.rounds.flatMap((metrics) => metrics[name] ?? [])));
      const ratios = row.rounds.map((metrics, i) => (metrics[name] ?? NaN) / (baseline?.rounds[i]?.[name] ?? NaN));
      if (row === baseline || !ratios.every(Number.isFinite)) return value;
      const range = [Math.min(...ratios), Math.max(...ratios)].map(formatNumber).join('–');
      return `${value}\n${formatNumber(median(ratios))} × (${range})`;
    });
    table.push([row.label, ...cells]);
  }
  console.log(table.toString());
}

function formatNumber(value: number): string {
  if (Number.isNaN(value)) return '';
  return value >= 1000 ? Math.round(value).toLocaleString('en') : value.toPrecision(3);
}
