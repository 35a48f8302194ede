import type { DemoResult } from './demo.js';
import { type Row, formatTable } from './table.js';

/** The title of each variant in the output. */
export const TITLES = { unlocked: 'without the lock', locked: 'with @Locked' } as const;

export type Variant = keyof typeof TITLES;

/** Defines how a demo prints and checks its runs. */
export interface Report<Run> {
  readonly getTitle: (run: Run) => string;
  /** The rows of the result table. */
  readonly figures: readonly (readonly [name: string, format: (run: Run) => string])[];
  /** Describes each guarantee that the run violated. An empty result means that the run passed. */
  readonly findViolations: (run: Run) => readonly string[];
  /** Summarises a run that passed. */
  readonly describeSuccess: (run: Run) => string;
}

/** Formats the runs. Only the last run determines whether the demo passed; earlier runs are unsafe baselines. */
export function toDemoResult<Run>(runs: readonly Run[], report: Report<Run>, asJson = false): DemoResult {
  const text = asJson ? JSON.stringify({ runs }) : `${formatRunTable(runs, report)}\n\n${formatSummary(runs, report)}`;
  return { text, passed: runs.slice(-1).every((run) => report.findViolations(run).length === 0) };
}

/** Formats a table with one column per run. */
export function formatRunTable<Run>(runs: readonly Run[], { getTitle, figures }: Report<Run>): string {
  const rows = figures.map(([name, format]): Row => [name, ...runs.map(format)]);
  return formatTable(['', ...runs.map(getTitle)], rows);
}

/** Summarises each run in one line. */
export function formatSummary<Run>(
  runs: readonly Run[],
  { getTitle, findViolations, describeSuccess }: Report<Run>,
): string {
  const sentences = runs.map((run) => {
    const title = getTitle(run);
    const label = title.charAt(0).toUpperCase() + title.slice(1);
    return `${label}: ${findViolations(run).join(', ') || describeSuccess(run)}.`;
  });
  return sentences.join('\n');
}
