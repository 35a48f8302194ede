/* Decides whether a starting process runs the latest tick that no process has run, and reports that tick otherwise. */

import { randomUUID } from 'node:crypto';
import type { JobFacts } from '../records/job-facts.js';
import type { JobRecordSnapshot } from '../records/job-record.repository.js';
import { type JobRuntime, retryThrottled } from '../job-runtime.js';
import { DEFAULT_CATCH_UP_MS, type Schedule } from './schedule.js';
import { reportUnrunTicks } from './unrun-ticks.js';
import { getZoneLagMs } from './zone-change.js';

/** The timer of a running process fires slightly more than one interval after its last call, and must come first. */
const TIMER_DRIFT_MS = 1_000;

/** What a process reads when a schedule starts. */
export interface StartSnapshot extends JobRecordSnapshot {
  readonly facts: JobFacts;
  /** How long the first read of the record has waited behind the requests of other jobs. */
  readonly throttledMs: number;
}

/**
 * Returns how old a tick may be to be caught up by default. An interval has no limit: each restart resets its timer, so
 * a process may never live long enough to see it fire.
 */
export function getDefaultCatchUpMs({ intervalMs }: Schedule): number {
  return intervalMs === undefined ? DEFAULT_CATCH_UP_MS : Infinity;
}

/**
 * Returns how long a starting process leaves an unsettled tick to the timers of other processes. The timer of an
 * interval is not aligned with the ticks, so the tick is only missed when a whole interval has passed since the last
 * run. Without this delay, a script that starts the application would take the tick from a healthy server.
 */
export function getIntervalDelayMs({ record, now }: StartSnapshot, schedule: Schedule, tick: number): number {
  const { intervalMs, hasAlignedTimer } = schedule;
  const { run, last, settled } = record;
  if (intervalMs === undefined || hasAlignedTimer || run?.tick === tick) return 0;

  // Before the first run, `settled` is when the first timer started.
  const lastStart = Math.max(...[run?.since, last?.since, settled].map((time) => time ?? -Infinity));
  return Math.max(0, lastStart + intervalMs + TIMER_DRIFT_MS - now);
}

/**
 * Returns how long the tick has been due. Neither a pause nor the wait behind other jobs makes a tick older. After a move to a
 * zone that is ahead, the time counts from when the previous zone would have run the tick.
 */
export function getAge({ facts, now, throttledMs }: StartSnapshot, schedule: Schedule, tick: number): number {
  const { pause } = facts;
  const dueAt = tick + getZoneLagMs(facts, schedule, tick);
  return pause && dueAt <= (pause.until ?? Infinity) ? pause.since - dueAt : now - throttledMs - dueAt;
}

/**
 * Reports an unsettled tick that is too old to be caught up, and the ticks before it, unless another process has. The job
 * record stays as it is, so the job remains overdue.
 */
export async function reportMissedTick(job: JobRuntime, snapshot: StartSnapshot, tick: number): Promise<void> {
  const { record } = snapshot;
  const { schedule } = job.definition;
  const isBehindRun = record.run !== undefined || tick <= (record.last?.ended ?? -Infinity);
  const isRecent = getAge(snapshot, schedule, tick) <= getDefaultCatchUpMs(schedule);
  // Another process may be about to run such a tick. Otherwise, the next run reports it.
  if (isBehindRun || isRecent) return;

  // The ID decides who reports, because a backend accepts two writes of the same text.
  const missedId = randomUUID().slice(0, 8);
  let previous = snapshot.facts;

  const claim = (facts: JobFacts): JobFacts | undefined => {
    if ((facts.missedUntil ?? -Infinity) >= tick) return undefined;
    previous = facts;
    return { ...facts, missedUntil: tick, missedId };
  };

  const claimed = await retryThrottled(job, () => job.facts.update(claim));
  if (claimed?.facts.missedId !== missedId) return;

  // Ticks before `next` are not reported, and a zone that is behind has stored a later time for the same tick.
  const next = record.next === undefined ? {} : { next: record.next - getZoneLagMs(previous, schedule, tick) };
  reportUnrunTicks(job, { ...record, ...next }, snapshot.now, previous);
}
