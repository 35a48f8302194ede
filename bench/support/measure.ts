import type { Benchmark, Measure, Scale } from './benchmark.js';
import { getLabel, type Samples } from './samples.js';

export interface MeasureOptions {
  readonly rounds: number;
  readonly scale: Scale;
  /** Comma-separated strings. Only the baseline and the cases whose names contain one of them are run. */
  readonly only: string;
}

/** Measures the cases in interleaved rounds. */
export async function measureCases(bench: Benchmark, { rounds, scale, only }: MeasureOptions): Promise<Samples[]> {
  console.log(`\n${bench.name}\n  ${bench.settings}`);
  const isBaseline = (index: number): boolean => index === 0 && !bench.hasIndependentCases;
  const rows = Object.entries(bench.cases)
    .filter(([name], i) => isBaseline(i) || only.split(',').some((text) => name.includes(text)))
    .flatMap(([name, entry]): [Omit<Samples, 'metrics'>, Measure][] =>
      typeof entry === 'function'
        ? [[{ case: name }, entry]]
        : Object.entries(entry).map(([variant, measure]) => [{ case: name, variant }, measure]),
    )
    .map(([row, measure]) => ({ row, measure, metrics: {} as Record<string, number[]> }));
  if (rows.length === 0)
    throw new Error(`No case matches "${only}". Choose from: ${Object.keys(bench.cases).join(', ')}.`);
  const runRounds = async (): Promise<void> => {
    for (let round = 1; round <= rounds; round++) {
      for (const [index, { row, measure, metrics }] of rows.entries()) {
        const position = `round ${String(round)}/${String(rounds)}, case ${String(index + 1)}/${String(rows.length)}`;
        process.stderr.write(`  ${position}: ${getLabel(row)} …\n`);
        const results = Object.entries(await measure(scale));
        const rounded = results.map(([name, value]) => [name, Number(value.toPrecision(4))] as const);
        for (const [name, value] of rounded) (metrics[name] ??= []).push(value);
        process.stderr.write(`    ${rounded.map((result) => result.join(': ')).join(', ')}\n`);
      }
    }
  };
  await (bench.around ? bench.around(runRounds) : runRounds());
  return rows.map(({ row, metrics }) => ({ ...row, metrics }));
}
