import { isDuringPause, type JobFacts } from '../records/job-facts.js';
import type { JobRecord } from '../records/job-record.js';
import type { JobRuntime } from '../job-runtime.js';
import { DEFAULT_CATCH_UP_MS } from './schedule.js';

/** Limits the counting: a job that is due every second misses 86,400 ticks in one day of downtime. */
const MAX_COUNTED_TICKS = 100;

/**
 * Reports the ticks between the last settled tick and `tick`, which is about to run. A tick is `merged` if it became
 * due during a run. Otherwise it is `missed`, because no process has run it in time. The ticks of a pause are neither.
 */
export function reportUnrunTicks(
  { context, key, label, definition }: JobRuntime,
  record: JobRecord,
  tick: number,
  facts: JobFacts,
): void {
  const reportedUpTo = findReportedTime(record);
  if (reportedUpTo === undefined) return;

  const { schedule } = definition;
  const { run, last } = record;
  const merged: number[] = [];
  const missed: number[] = [];

  const getNextTick = (after: number): number | undefined => {
    const next = schedule.nextDue(after);
    return next !== undefined && isDuringPause(facts, next) ? schedule.nextDue(facts.pause?.until ?? tick) : next;
  };

  for (
    let at = getNextTick(Math.max(reportedUpTo, facts.missedUntil ?? -Infinity));
    at !== undefined && at < tick;
    at = getNextTick(at)
  ) {
    const wasDuringRun = at <= (last?.ended ?? -Infinity) || at >= (run?.tick ?? Infinity);
    (wasDuringRun ? merged : missed).push(at);
    if (merged.length + missed.length === MAX_COUNTED_TICKS) break;
  }

  for (const [what, ticks] of [['merged', merged] as const, ['missed', missed] as const]) {
    const newest = ticks.at(-1);
    if (newest !== undefined) context.telemetry.tick(label, what, newest, ticks.length, undefined);
  }

  // Only a cron job whose oldest missed tick is long past is logged, because a frequent job misses a few in every
  // restart.
  const [oldest = tick] = missed;

  if (schedule.intervalMs === undefined && tick - oldest > DEFAULT_CATCH_UP_MS) {
    context.incidents.onTickMissed(key, oldest);
  }
}

/** Returns the time up to which every tick has run or has been reported, or `undefined` for a new job. */
function findReportedTime({ settled, run, next }: JobRecord): number | undefined {
  // The start of that run has reported the ticks before it. Its own tick has run only if it may still finish.
  if (run?.tick !== undefined) return Math.max(settled ?? -Infinity, run.isLate ? run.tick : run.tick - 1);
  // After a change of the schedule, its ticks before `next` were never due.
  return settled === undefined || next === undefined ? settled : Math.max(settled, next - 1);
}
