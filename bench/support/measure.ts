import { createSeededRandom } from '../../test/support/random.js';
import type { Benchmark, Measure, Metrics, Scale } from './benchmark.js';
import { getLabel, type Samples } from './samples.js';
import { interquartileMean } from './statistics.js';

export interface MeasureOptions {
  readonly rounds: number;
  readonly scale: Scale;
  /** Comma-separated strings. Only the baseline and the cases whose names contain one of them are run. */
  readonly only: string;
}

interface Row {
  readonly id: Omit<Samples, 'metrics'>;
  readonly measure: Measure;
  readonly metrics: Record<string, number[]>;
}

/** These turns do not count. The first starts the processes, which then idle while the later cases warm up. */
export const WARM_UP_TURNS = 3;

/** Measures the cases in interleaved rounds. */
export async function measureCases(bench: Benchmark, { rounds, scale, only }: MeasureOptions): Promise<Samples[]> {
  console.log(`\n${bench.name}\n  ${bench.settings}`);
  const rows = selectRows(bench, only);
  const { turnMs } = bench;

  const runRounds = (): Promise<void> =>
    turnMs === undefined ? measureWholeRounds(rows, rounds, scale) : measureInTurns(rows, rounds, scale, turnMs);
  await (bench.around ? bench.around(runRounds) : runRounds());
  return rows.map(({ id, metrics }) => ({ ...id, metrics }));
}

function selectRows(bench: Benchmark, only: string): Row[] {
  const isBaseline = (index: number): boolean => index === 0 && !bench.hasIndependentCases;
  const rows = Object.entries(bench.cases)
    .filter(([name], i) => isBaseline(i) || only.split(',').some((text) => name.includes(text)))
    .flatMap(([name, entry]): [Row['id'], Measure][] =>
      typeof entry === 'function'
        ? [[{ case: name }, entry]]
        : Object.entries(entry).map(([variant, measure]) => [{ case: name, variant }, measure]),
    );
  if (rows.length === 0)
    throw new Error(`No case matches "${only}". Choose from: ${Object.keys(bench.cases).join(', ')}.`);
  return rows.map(([id, measure]) => ({ id, measure, metrics: {} }));
}

async function measureWholeRounds(rows: readonly Row[], rounds: number, scale: Scale): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    for (const [index, row] of rows.entries()) {
      const position = `round ${String(round)}/${String(rounds)}, case ${String(index + 1)}/${String(rows.length)}`;
      process.stderr.write(`  ${position}: ${getLabel(row.id)} …\n`);
      recordRound(row, await row.measure(scale));
    }
  }
}

/** Divides each round into turns. */
async function measureInTurns(rows: readonly Row[], rounds: number, scale: Scale, turnMs: number): Promise<void> {
  const random = createSeededRandom(1);
  const takeTurns = async (turns: number): Promise<Map<Row, Metrics[]>> => {
    const results = new Map(rows.map((row): [Row, Metrics[]] => [row, []]));
    for (let turn = 0; turn < turns; turn++) {
      // In a fixed order, the work that a case leaves to the server would always slow down the same successor.
      for (const row of shuffle(rows, random)) results.get(row)?.push(await row.measure({ ms: turnMs }));
    }
    return results;
  };

  process.stderr.write('  warming up …\n');
  await takeTurns(WARM_UP_TURNS);

  for (let round = 1; round <= rounds; round++) {
    for (const [row, turns] of await takeTurns(Math.ceil(scale.ms / turnMs))) {
      process.stderr.write(`  round ${String(round)}/${String(rounds)}: ${getLabel(row.id)}\n`);
      recordRound(row, averageTurns(turns));
    }
  }
}

function shuffle(rows: readonly Row[], random: () => number): Row[] {
  return rows
    .map((row) => ({ row, rank: random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ row }) => row);
}

/** Leaves out the extremes, because another process can disturb a single turn badly. */
function averageTurns(turns: readonly Metrics[]): Metrics {
  const names = Object.keys(turns[0] ?? {});
  return Object.fromEntries(names.map((name) => [name, interquartileMean(turns.map((turn) => turn[name] ?? NaN))]));
}

function recordRound({ metrics }: Row, results: Metrics): void {
  const rounded = Object.entries(results).map(([name, value]) => [name, Number(value.toPrecision(4))] as const);
  for (const [name, value] of rounded) (metrics[name] ??= []).push(value);
  process.stderr.write(`    ${rounded.map((result) => result.join(': ')).join(', ')}\n`);
}
