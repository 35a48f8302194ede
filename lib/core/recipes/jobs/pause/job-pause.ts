/* Implements `pauseJob()` and `resumeJob()`. A pause is one of the job's facts, which every run reads under the job's lock. */

import { LockUsageError } from '../../../contract/errors.js';
import type { LockerContext } from '../../../lease/context.js';
import type { Resumption } from '../../../operations/operations.options.js';
import { getActivePause, getLastResumeTime, type JobFacts, type Pause } from '../records/job-facts.js';
import type { JobPause } from '../records/job.status.js';
import type { JobKeeper } from '../recovery/job-keeper.js';
import { JobRecordRepository } from '../records/job-record.repository.js';

/**
 * Stores the pause in the job's facts (see `job-facts.ts`).
 *
 * @param ifPaused what happens to the reason of a pause that is already active
 * @returns the pause that was already active, if any
 */
export async function pauseJob(
  keeper: JobKeeper,
  key: string,
  reason: string,
  ifPaused: 'replace' | 'keep',
): Promise<JobPause | undefined> {
  const repository = keeper.getFacts(key);
  const { previous } = await repository.update((facts, now) => {
    const active = getActivePause(facts);
    if (active && ifPaused === 'keep') return undefined;

    // The start identifies a pause, so it comes after the last resumption even within one millisecond.
    const since = active?.since ?? Math.max(now, getLastResumeTime(facts) + 1);
    return { ...facts, pause: { since, reason } };
  });

  await keeper.announce(key, repository);
  const earlier = getActivePause(previous);
  return earlier && { since: new Date(earlier.since), reason: earlier.reason };
}

/**
 * @param assertKnown is called before anything is stored for a job that is not paused
 * @returns whether this call has ended a pause
 */
export async function resumeJob(
  keeper: JobKeeper,
  key: string,
  resumption: Resumption,
  assertKnown: () => Promise<void>,
): Promise<boolean> {
  const repository = keeper.getFacts(key);
  if (!getActivePause((await repository.refresh()).facts)) await assertKnown();

  const { previous } = await repository.update((stored, now) => addResumption(stored, resumption, now));
  const hasEndedPause = findPauseToEnd(previous, resumption.seen) !== undefined;
  if (!hasEndedPause) return false;

  await keeper.announce(key, repository);
  return true;
}

function addResumption(facts: JobFacts, { skip, seen }: Resumption, now: number): JobFacts | undefined {
  const pause = findPauseToEnd(facts, seen);
  // There is no pause to end, but the backend may have lost one that another process is about to store again.
  // `idleResume` ends that pause too (see `lost-pause.ts`).
  if (!pause) return seen ? undefined : { ...facts, idleResume: { at: now, skip } };

  const until = Math.max(now, pause.since);
  return { ...facts, pause: { ...pause, until }, ...(skip && { skippedUntil: until }) };
}

/** Returns the active pause. If the caller has named the pause that it has `seen`, no other pause counts. */
function findPauseToEnd(facts: JobFacts, seen: Pause | undefined): Pause | undefined {
  const pause = getActivePause(facts);
  if (!pause || !seen) return pause;

  // The caller has a Date, which drops the fractions of a millisecond that a custom backend's clock can have.
  return Math.trunc(pause.since) === seen.since && pause.reason === seen.reason ? pause : undefined;
}

/** A misspelt key would otherwise look like a successful pause, while the job keeps running. */
export async function assertKnownJob(
  context: LockerContext,
  key: string,
  isListed: () => Promise<boolean>,
): Promise<void> {
  const { next, run, last } = (await new JobRecordRepository(context, key).read()).record;
  if ((next ?? run?.tick ?? last?.tick) !== undefined) return;
  // After a data loss, a job is listed long before its next tick restores the record.
  if (await isListed()) return;

  const message =
    'No process has started a scheduled job with this key. Check the key and its namespace, which jobs() lists.';
  throw new LockUsageError(message, { key, backend: context.backend.name });
}
