import type { Outcome } from './show.js';
import { type Row, tableOf } from './table.js';

/** How a run is called. */
export const TITLES = { unlocked: 'without the lock', locked: 'with @Locked' } as const;

export type Way = keyof typeof TITLES;

/** How the runs of a show are told and judged. */
export interface Report<Run> {
  readonly titleOf: (run: Run) => string;
  /** Rows of the table. */
  readonly figures: readonly (readonly [name: string, of: (run: Run) => string])[];
  /** What is promised and the run did not keep, in words; empty when all is well. */
  readonly broken: (run: Run) => readonly string[];
  /** What is said of a run that has kept all. */
  readonly kept: (run: Run) => string;
}

/** The last run is judged. Those before it show what happens otherwise. */
export function outcomeOf<Run>(runs: readonly Run[], report: Report<Run>, asJson = false): Outcome {
  const text = asJson ? JSON.stringify({ runs }) : `${tableOfRuns(runs, report)}\n\n${verdictOn(runs, report)}`;
  return { text, isKept: runs.slice(-1).every((run) => report.broken(run).length === 0) };
}

/** A column for each run. */
export function tableOfRuns<Run>(runs: readonly Run[], { titleOf, figures }: Report<Run>): string {
  const rows = figures.map(([name, of]): Row => [name, ...runs.map(of)]);
  return tableOf(['', ...runs.map(titleOf)], rows);
}

/** A sentence for each run. */
export function verdictOn<Run>(runs: readonly Run[], { titleOf, broken, kept }: Report<Run>): string {
  const sentences = runs.map((run) => {
    const title = titleOf(run);
    const how = title.charAt(0).toUpperCase() + title.slice(1);
    return `${how}: ${broken(run).join(', ') || kept(run)}.`;
  });
  return sentences.join(' ');
}
