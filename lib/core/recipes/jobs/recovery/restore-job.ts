import type { JobFacts } from '../records/job-facts.js';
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
  const isHistoryLost = isBehind(record, progress) || (progress.lastStart !== undefined && !record.last);

  const snapshot = await facts.update((stored, now): JobFacts | undefined => {
    // Facts that name a run were not lost. If they lack this schedule's time zone or interval, a newer deployment has
    // removed that, and it must not come back.
    const restored = stored.run ? undefined : restoreScheduleFacts(stored, definition.schedule);
    const needsNote = isHistoryLost && stored.historyLostAt === undefined;
    return needsNote ? { ...(restored ?? stored), historyLostAt: now } : restored;
  });

  if (isBehind(record, progress)) await restoreProgress(job, progress);
  await settleSkippedTicks(records, snapshot.facts, definition.schedule);
}

async function restoreProgress({ records, definition }: JobRuntime, progress: JobProgress): Promise<void> {
  const { settled, next, lastStart = -Infinity } = progress;
  const nextField = next === undefined ? getNextField(definition.schedule, settled) : { next };

  await records.update((current) => {
    const { run, last } = current;
    // A later run may have started since the loss, and a write would make its final compare-and-set fail.
    if (!isBehind(current, progress) || (run && run.since > lastStart)) return undefined;
    return { settled, ...(last && { last }), ...nextField };
  });
}

/** `settled` never goes back, unless the backend has lost data. */
function isBehind({ settled = -Infinity }: JobRecord, progress: JobProgress): boolean {
  return settled < progress.settled;
}
