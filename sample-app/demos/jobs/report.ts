import type { Way } from '../../app/reports/report.entity.js';
import { tableOf } from '../harness/table.js';
import { isDoneOnce, type Results } from './result.js';

const NAMES: Readonly<Record<Way, string>> = {
  unlocked: '@Cron alone',
  lockRunDelete: 'lock, run, delete',
  once: "once: 'tick'",
};

export function nameOf(way: Way): string {
  return NAMES[way];
}

export function table(results: Results): string {
  return tableOf(
    ['', 'ticks', 'done once', 'lost', 'more than once', 'taken over'],
    (['unlocked', 'lockRunDelete', 'once'] as const).map((way) => {
      const { ticks, doneOnce, lost, repeated, takenOver } = results[way];
      return [nameOf(way), ticks, doneOnce, lost, repeated, takenOver];
    }),
  );
}

/** Of the way that is promised to do each tick once. */
export function verdict({ once }: Results): string {
  const { ticks, lost, repeated, merged, takenOver } = once;
  if (!isDoneOnce(once)) return `With ${NAMES.once}, ${lost} of ${ticks} ticks were lost, and ${repeated} done again.`;
  const others = takenOver > 0 ? ` Another instance took over ${takenOver} of them.` : '';
  const late =
    merged > 0 ? ` This machine was slow: ${merged} more came so late that the next one took their place.` : '';
  return `With ${NAMES.once}, each of the ${ticks - merged} ticks was done once.${others}${late}`;
}

/** For programs. */
export function json(results: Results): string {
  return JSON.stringify(results);
}
