import type { Variant } from './service/report.entity.js';
import { formatTable } from '../harness/table.js';
import { isDoneOnce, type Results } from './result.js';

const NAMES: Readonly<Record<Variant, string>> = {
  unlocked: '@Cron alone',
  lockRunDelete: 'lock, run, delete',
  once: "once: 'tick'",
};

export function getVariantName(variant: Variant): string {
  return NAMES[variant];
}

export function formatJobsTable(results: Results): string {
  return formatTable(
    ['', 'ticks', 'done once', 'lost', 'more than once', 'taken over'],
    (['unlocked', 'lockRunDelete', 'once'] as const).map((variant) => {
      const { ticks, doneOnce, lost, repeated, takenOver } = results[variant];
      return [getVariantName(variant), ticks, doneOnce, lost, repeated, takenOver];
    }),
  );
}

/** Summarises the `once: 'tick'` variant, the only one that guarantees one run per tick. */
export function formatJobsSummary({ once }: Results): string {
  const { ticks, lost, repeated, merged, takenOver } = once;

  if (!isDoneOnce(once)) {
    return `With ${NAMES.once}, ${lost} of ${ticks} ticks were lost, and ${repeated} ran more than once.`;
  }

  const takeoverNote = takenOver > 0 ? ` Another instance took over ${takenOver} of them.` : '';
  const mergeNote = merged > 0 ? ` Because the machine was slow, ${merged} more were merged into a later tick.` : '';
  return `With ${NAMES.once}, each of the ${ticks - merged} ticks ran exactly once.${takeoverNote}${mergeNote}`;
}

export function formatJobsJson(results: Results): string {
  return JSON.stringify(results);
}
