import type { JobRecord } from './job-record.js';
import type { Schedule } from './schedule.js';

/** No more are counted: a schedule of seconds that was dead for a day has left out 86,400. */
const MOST_COUNTED = 100;

type Tell = (what: 'merged' | 'missed', newest: number, count: number) => void;

/**
 * Tells of the ticks between the last one that is settled and the one that is run now. They were merged into this one if they came
 * due while a run was under way; otherwise nobody was there, and they were missed.
 */
export function reportUnrunTicks(
  { settled, run, last }: JobRecord,
  tick: number,
  schedule: Schedule,
  tell: Tell,
): void {
  if (settled === undefined) return;
  const merged: number[] = [];
  const missed: number[] = [];
  const first = schedule.nextDue(settled);
  for (let at = first; at !== undefined && at < tick; at = schedule.nextDue(at)) {
    const wasBusy = at <= (last?.ended ?? -Infinity) || at >= (run?.tick ?? Infinity);
    (wasBusy ? merged : missed).push(at);
    if (merged.length + missed.length === MOST_COUNTED) break;
  }
  for (const [what, ticks] of [['merged', merged] as const, ['missed', missed] as const]) {
    const newest = ticks.at(-1);
    if (newest !== undefined) tell(what, newest, ticks.length);
  }
}
