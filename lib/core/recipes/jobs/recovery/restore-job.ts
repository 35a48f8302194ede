import { isBeforeLoss, type JobFacts } from '../records/job-facts.js';
import type { JobRecord } from '../records/job-record.js';
import type { JobRuntime } from '../job-runtime.js';
import type { JobProgress } from '../records/progress.repository.js';
import { getNextField } from '../schedule/schedule.js';
import { restoreScheduleFacts } from '../schedule/schedule-facts.js';
import { settleSkippedTicks } from '../pause/skipped-ticks.js';

/**
 * Stores again what the backend has lost of a job: its pause, its schedule, and the ticks that this process has seen settled.
 * Past runs are not restored. The fact `historyLostAt` says that they are unknown.
 *
 * `JobKeeper` calls this. The facts (see `job-facts.ts`) are written before the record, so that a paused job never
 * looks overdue, and a job without history never looks new.
 */
export async function restoreJob(job: JobRuntime): Promise<void> {
  const { records, facts, timer, definition } = job;
  // Taken before the read, because a run that ends meanwhile would make the reply look like an earlier copy.
  const { progress } = records;

  if (!progress || timer.isStopped()) {
    await facts.refresh();
    return;
  }

  const { record } = await records.read();
  const lostTime = findLatestLostTime(record, progress);

  const snapshot = await facts.update((stored, now): JobFacts | undefined => {
    // Facts that name a run were not lost. If they lack this schedule's time zone or interval, a newer deployment has
    // removed that, and it must not come back.
    const restored = stored.run ? undefined : restoreScheduleFacts(stored, definition.schedule);
    // An earlier copy of the facts can have the note of an earlier loss.
    const needsNote = lostTime !== undefined && !isBeforeLoss(stored, lostTime);
    if (!needsNote) return restored;

    // A lost run may have ended the series of failures.
    const failingSince = lacksEnd(record, progress) ? undefined : stored.failingSince;
    return { ...(restored ?? stored), historyLostAt: now, failingSince };
  });

  if (isBehind(record, progress)) await restoreProgress(job, progress);
  await settleSkippedTicks(records, snapshot.facts, definition.schedule);
}

async function restoreProgress({ records, definition }: JobRuntime, progress: JobProgress): Promise<void> {
  const { settled, next, lastStart } = progress;
  const nextField = next === undefined ? getNextField(definition.schedule, settled) : { next };

  await records.update((current) => {
    const { run, last } = current;
    // A later run may have started since the loss, and a write would make its final compare-and-set fail.
    if (!isBehind(current, progress) || (run && run.since > lastStart)) return undefined;
    return { settled, ...(last && { last }), ...nextField };
  });
}

/** Returns the latest tick or start that the record lacks, or `undefined` if it lacks nothing. */
function findLatestLostTime(record: JobRecord, progress: JobProgress): number | undefined {
  const times: number[] = [];
  if (isBehind(record, progress)) times.push(progress.settled);
  if (lacksEnd(record, progress)) times.push(progress.lastStart);
  if (lacksStart(record, progress)) times.push(progress.startedTick);
  return times.length > 0 ? Math.max(...times) : undefined;
}

/**
 * Whether the record has lost a run that began after its last one. An earlier `last` alone proves no loss, because the
 * success of an earlier attempt replaces the failure of a later one (see `late-runs.ts`).
 */
function lacksEnd(record: JobRecord, progress: JobProgress): boolean {
  const { last } = record;
  return (last?.ended ?? -Infinity) < progress.lastStart && (!last || isBehind(record, progress));
}

/** A run stays in the record until its tick is settled, or another run replaces it. */
function lacksStart({ run, settled = -Infinity }: JobRecord, { startedTick }: JobProgress): boolean {
  return !run && settled < startedTick;
}

/** `settled` never goes back, unless the backend has lost data. */
function isBehind({ settled = -Infinity }: JobRecord, progress: JobProgress): boolean {
  return settled < progress.settled;
}
