/*
 * A run normally records its end only if the job record still has its start. If the backend has lost that start, the record
 * is missing, is an earlier copy, or has been created again by a process that did not know of the run. The end is then
 * recorded too, because the work would otherwise be repeated.
 */

import type { HeldLease } from '../../../lease/held-lease.js';
import type { JobRecord, SettledRecord } from '../records/job-record.js';
import type { JobRecordRepository, RetryOptions } from '../records/job-record.repository.js';

/** @returns whether the end is recorded. It is not if the record shows that another run has started since */
export async function recordEndWithoutStart(
  records: JobRecordRepository,
  lease: HeldLease,
  ended: SettledRecord,
  options: RetryOptions,
): Promise<boolean> {
  const { previous, isChanged } = await records.updateWithRetry(
    (record) => addEnd(record, ended, lease.isSafe),
    options,
  );
  // The reply to an earlier attempt may have been lost.
  return isChanged || (previous.last?.since === ended.last.since && previous.last.ended === ended.last.ended);
}

/** Returns the record with this end, or `undefined` if the record shows a run that may be newer. */
function addEnd(record: JobRecord, ended: SettledRecord, isHeld: boolean): JobRecord | undefined {
  const { run, last, settled = -Infinity } = record;
  const { since } = ended.last;
  // An earlier start time alone does not prove that the record's run is old, because the clock of a new server can be
  // behind. This process must also still hold the lock.
  if (run && !(isHeld && run.since < since)) return undefined;
  if (last && last.since >= since) return undefined;

  return settled > ended.settled
    ? { ...ended, settled, ...(record.next !== undefined && { next: record.next }) }
    : ended;
}
