/* Implements `pauseJob()` and `resumeJob()`. A pause is one of the job's facts, which every run reads under the job's lock. */

import { LockUsageError } from '../../contract/errors.js';
import type { LockerContext } from '../../lease/context.js';
import { getActivePause } from './job-facts.js';
import { JobFactsRepository } from './job-facts.repository.js';
import { JobRecordRepository } from './job-record.repository.js';

/** @returns whether the job was not paused yet */
export async function pauseJob({ client }: LockerContext, key: string, reason: string): Promise<boolean> {
  const { previous } = await new JobFactsRepository(client, key).update((facts, now) => ({
    ...facts,
    pause: { since: getActivePause(facts)?.since ?? now, reason },
  }));
  return getActivePause(previous) === undefined;
}

/** @returns whether the job was paused */
export async function resumeJob({ client }: LockerContext, key: string): Promise<boolean> {
  const { previous } = await new JobFactsRepository(client, key).update((facts, now) => {
    const pause = getActivePause(facts);
    return pause && { ...facts, pause: { ...pause, until: now } };
  });
  return getActivePause(previous) !== undefined;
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
