import type { Mode } from '../baselines/sale-mode.js';
import { type Report, tableOfRuns, TITLES, verdictOn } from '../harness/report.js';
import { count } from '../harness/table.js';
import type { SaleOptions } from './options.js';
import type { Run } from './run.js';

/** How a run is called; beside one without the guard, what makes the difference is named. */
export function titleOf(mode: Mode, { pause }: Pick<SaleOptions, 'pause'>): string {
  if (mode === 'unlocked') return TITLES.unlocked;
  if (mode === 'unguarded') return '@Locked, no guard';
  return pause ? '@Locked and guard' : TITLES.locked;
}

/**
 * What the sale promises and `run` did not keep, in words; empty when all is well. A killed worker may cost buyers their
 * answers, and a stale write that is refused costs one buyer its order; the books balance all the same.
 */
export function brokenPromises(run: Run, { stock, buyers, kill }: SaleOptions): string[] {
  const broken: string[] = [];
  if (run.oversold > 0) {
    broken.push(`${count(run.oversold)} items oversold`);
  } else if (run.sold + run.left !== stock) {
    broken.push(`${count(run.sold)} sold and ${count(run.left)} left of ${count(stock)}`);
  }
  if (run.duplicates > 0) broken.push(`${count(run.duplicates)} orders beyond one per buyer`);
  if (!kill) {
    const failed = run.errors - refusals(run);
    if (failed > 0) broken.push(`${count(failed)} orders failed`);
  }
  // A worker that was killed costs some buyers their answers, and the others buy.
  if (run.sold < Math.min(stock, kill ? buyers - run.errors : buyers)) broken.push(`only ${count(run.sold)} sold`);
  if (run.mode === 'locked' && run.staleWrites.includes('written')) broken.push('a stale write was written');
  return broken;
}

/** How many stale writes the guard has kept away. */
function refusals({ staleWrites }: Run): number {
  return staleWrites.filter((outcome) => outcome === 'refused').length;
}

function reportOf(options: SaleOptions): Report<Run> {
  const { buyers, stock, kill, pause } = options;
  return {
    titleOf: ({ mode }) => titleOf(mode, options),
    figures: [
      ['buyers', () => count(buyers)],
      ['stock', () => count(stock)],
      ['sold', ({ sold }) => count(sold)],
      ['oversold', ({ oversold }) => count(oversold)],
      ['duplicate orders', ({ duplicates }) => count(duplicates)],
      ...(kill ? [['workers killed', ({ killed }: Run) => count(killed)] as const] : []),
      ...(pause ? [['stale write', ({ staleWrites }: Run) => staleWrites.join(', ')] as const] : []),
      ['refused', ({ refused }) => count(refused)],
      ['errors', ({ errors }) => count(errors)],
      ['requests/s', ({ rps }) => count(rps)],
      ['p50 / p99', ({ p50Ms, p99Ms }) => `${count(p50Ms)} / ${count(p99Ms)} ms`],
      ['elapsed', ({ elapsedMs }) => `${count(elapsedMs)} ms`],
    ],
    broken: (run) => brokenPromises(run, options),
    kept: (run) => {
      const refused = refusals(run);
      const stale =
        refused > 1 ? `, ${count(refused)} stale writes refused` : refused ? ', the stale write refused' : '';
      return `${count(run.sold)} of ${count(stock)} sold, none oversold, none twice${stale}`;
    },
  };
}

export function verdict(runs: readonly Run[], options: SaleOptions): string {
  const sentences = verdictOn(runs, reportOf(options));
  const [without, locked] = runs;
  // With a pause in both of them time says nothing.
  if (options.pause || !without || !locked) return sentences;
  return `${sentences} ${(locked.elapsedMs / without.elapsedMs).toFixed(2)} × the time.`;
}

export function table(runs: readonly Run[], options: SaleOptions): string {
  return tableOfRuns(runs, reportOf(options));
}

/** The same for programs. */
export function json(runs: readonly Run[], { buyers, stock, workers, kill, pause }: SaleOptions): string {
  return JSON.stringify({
    buyers,
    stock,
    workers,
    runs: runs.map((run) => {
      const { mode, sold, left, oversold, duplicates, refused, errors, elapsedMs, p50Ms, p99Ms, rps } = run;
      const accidents = { ...(kill && { killed: run.killed }), ...(pause && { staleWrites: run.staleWrites }) };
      return { mode, sold, left, oversold, duplicates, ...accidents, refused, errors, elapsedMs, p50Ms, p99Ms, rps };
    }),
  });
}
