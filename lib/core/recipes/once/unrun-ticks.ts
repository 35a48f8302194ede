import type { JobRecord } from './job-record.js';
import type { Schedule } from './schedule.js';

/** Limits the counting: a job that is due every second misses 86,400 ticks in one day of downtime. */
const MAX_COUNTED_TICKS = 100;

type TickReporter = (what: 'merged' | 'missed', newest: number, count: number) => void;

/**
 * Reports the ticks between the last settled tick and `tick`, which is about to run. A tick is `merged` if it became
 * due during a run. Otherwise it is `missed`, because no process was there to run it.
 */
export function reportUnrunTicks(
  { settled, run, last, next }: JobRecord,
  tick: number,
  schedule: Schedule,
  report: TickReporter,
): void {
  if (settled === undefined) return;
  const merged: number[] = [];
  const missed: number[] = [];
  // After a change of the schedule, its ticks before `next` were never due.
  const first = schedule.nextDue(run || next === undefined ? settled : Math.max(settled, next - 1));

  for (let at = first; at !== undefined && at < tick; at = schedule.nextDue(at)) {
    const wasDuringRun = at <= (last?.ended ?? -Infinity) || at >= (run?.tick ?? Infinity);
    (wasDuringRun ? merged : missed).push(at);
    if (merged.length + missed.length === MAX_COUNTED_TICKS) break;
  }

  for (const [what, ticks] of [['merged', merged] as const, ['missed', missed] as const]) {
    const newest = ticks.at(-1);
    if (newest !== undefined) report(what, newest, ticks.length);
  }
}
