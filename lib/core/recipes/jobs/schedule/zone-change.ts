/*
 * A cron job without a time zone follows each machine's zone, so its ticks differ between machines, or after a move. The job's
 * facts (see `job-facts.ts`) name the zone of its latest run. A process whose zone gives other ticks compares local times: if
 * 03:00 on 14 January has run in Berlin, a process in UTC skips its 03:00 of that day. So each local time runs once, in the
 * zone that reaches it first. The functions here decide that without I/O, and `schedule-facts.ts` stores the zone.
 *
 * Each process compares the zones with its own expression, so a change of the expression is no change of the zone.
 */

import type { JobFacts } from '../records/job-facts.js';
import { hasUnsettledRun, type JobRecord } from '../records/job-record.js';
import type { Schedule } from './schedule.js';

/** Whether the job's stored zone gives other ticks than this machine's. */
export function isInOtherZone({ timeZone, zoneOffsets = [] }: JobFacts, { machineZone }: Schedule): boolean {
  return machineZone !== undefined && timeZone !== undefined && !machineZone.hasSameTicksIn(timeZone, zoneOffsets);
}

/**
 * Returns the tick to run when this machine's `tick` is due, or `undefined` if another zone has run that local time. An
 * unfinished run of the other zone is taken over with its own tick, because that names its fence (see `tick-fence.ts`).
 */
export function findTickToRun(
  record: JobRecord,
  facts: JobFacts,
  schedule: Schedule,
  tick: number,
): number | undefined {
  if (tick === record.run?.tick || !isInOtherZone(facts, schedule)) return tick;

  // If the clocks go forward at the tick, it stands for a time in the skipped period (see `cron.schedule.ts`).
  const localTime = tick + Math.min(getOwnOffset(schedule, tick - 1), getOwnOffset(schedule, tick));
  const isReachedBy = (time: number): boolean => localTime <= time + getStoredOffset(facts, schedule, time);
  const { run, last, settled } = record;

  // Neither value is enough: a forced run can set `last.tick` back, and `settled` also advances without a run.
  if (last && settled !== undefined && isReachedBy(Math.min(settled, last.since))) return undefined;
  return hasUnsettledRun(record) && run?.tick !== undefined && isReachedBy(run.tick) ? run.tick : tick;
}

/** Returns how much later the job's stored zone reaches the local time of `tick`, or 0 if it does not reach it later. */
export function getZoneLagMs(facts: JobFacts, schedule: Schedule, tick: number): number {
  if (!isInOtherZone(facts, schedule)) return 0;
  return Math.max(0, getOwnOffset(schedule, tick) - getStoredOffset(facts, schedule, tick));
}

function getOwnOffset(schedule: Schedule, at: number): number {
  return schedule.offsetAt?.(at) ?? 0;
}

function getStoredOffset({ timeZone = 'UTC', zoneOffsets = [] }: JobFacts, schedule: Schedule, at: number): number {
  return schedule.machineZone?.getOffsetIn(timeZone, zoneOffsets, at) ?? 0;
}
