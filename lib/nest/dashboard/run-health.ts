/* A job record shows an unfinished run whether or not its process is alive. The job's lock tells these cases apart. */

import type { Locker } from '../../core/locker.js';
import type { JobInfo, LockInfo } from '../../core/operations/lock-info.js';
import { parseJobRecord } from '../../core/recipes/jobs/records/job-record.js';
import { systemClock } from '../../core/time/clock.js';
import type { RunHealth } from './dashboard.messages.js';

/** No heartbeat reports a younger run. Many jobs can start together, so such runs are not inspected one by one. */
const YOUNG_RUN_MS = 2_000;

/**
 * Returns `undefined` if the job has no unfinished run.
 *
 * @param listed the job's lock, if `list()` has returned it
 */
export async function checkRun(
  locker: Locker,
  { key, running }: JobInfo,
  listed: LockInfo | undefined,
): Promise<RunHealth | undefined> {
  if (!running) return undefined;

  const startedAt = running.startedAt.getTime();
  const isYoung = Math.abs(systemClock.wall() - startedAt) < YOUNG_RUN_MS;
  const lock = listed?.holders[0] || isYoung ? listed : await locker.inspect(key, { namespace: null });
  const holder = lock?.holders[0];

  // The record is read after the lock. A run records its end before it releases the lock, so if the lock was free and
  // the run is still in the record, the run has lost its lock.
  const mark = await locker.marks?.read(key);
  const { run } = parseJobRecord(key, mark?.text);
  const ageMs = Math.max(0, (mark?.now ?? startedAt) - startedAt);
  // The run has ended or been replaced since the job was listed.
  if (run?.since !== startedAt) return { state: 'active', ageMs, unfinishedAttempts: 0 };

  const details = { ageMs, unfinishedAttempts: Math.max(0, run.attempt - 1) };
  if (run.isLate) return { state: 'pastMaxHold', ...details };
  if (holder) return { state: holder.isSilent ? 'silent' : 'active', ...details };
  if (isYoung) return { state: 'active', ...details };
  if (lock?.state === 'unknown') return { state: 'unknown', ...details };
  return { state: lock?.state === 'free' ? 'interrupted' : 'active', ...details };
}
