/*
 * `resumeJob({ skip: true })` stores its time as `skippedUntil` in the job's facts (see `job-facts.ts`). No run starts
 * for a tick up to that time.
 *
 * A process that has the job settles those ticks in the job record too, as soon as it reads that fact. A write during a
 * run would make the run's final compare-and-set fail, so the next holder of the job's lock then does it.
 */

import type { JobFacts } from '../records/job-facts.js';
import type { JobRecord } from '../records/job-record.js';
import type { JobRecordRepository } from '../records/job-record.repository.js';
import { getNextField, type Schedule } from '../schedule/schedule.js';

/**
 * Settles the skipped ticks in a record without a run. It needs no lock: a run that is just starting fails its
 * compare-and-set, and reads the record again.
 */
export async function settleSkippedTicks(
  records: JobRecordRepository,
  { skippedUntil }: JobFacts,
  schedule: Schedule,
): Promise<void> {
  if (skippedUntil === undefined) return;

  await records.update((record) => {
    const isBehind = record.next !== undefined && record.next <= skippedUntil;
    return isBehind && !record.run ? skipTicks(record, skippedUntil, schedule) : undefined;
  });
}

/** Returns the record with all ticks up to `until` settled. An unfinished run is dropped, unless it may still finish. */
export function skipTicks(record: JobRecord, until: number, schedule: Schedule): JobRecord {
  const { run, last } = record;
  const settled = Math.max(until, record.settled ?? until);

  return {
    settled,
    ...(run?.isLate && { run: { ...run, attempt: 0 } }),
    ...(last && { last }),
    ...getNextField(schedule, settled),
  };
}
