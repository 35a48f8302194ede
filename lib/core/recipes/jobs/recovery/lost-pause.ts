/*
 * Decides whether the backend has lost a pause, or its end, that this process has seen. The backend may have lost the job's
 * facts, or have gone back to an earlier copy of them.
 *
 * Pauses are ordered by their start, and an ended pause is newer than the same pause without its end. A resumed job keeps
 * its ended pause, so the stored pause only goes back in that order if data was lost.
 */

import { getLastResumeTime, type JobFacts, type Pause } from '../records/job-facts.js';

/** The facts that a process stores again. */
export type PauseFacts = Pick<JobFacts, 'pause' | 'skippedUntil'>;

/** Returns the stored facts with what they lack of the known pause, or `undefined` if they lack nothing. */
export function restorePause(stored: JobFacts, known: PauseFacts): JobFacts | undefined {
  const { pause } = known;
  if (!pause || !isNewer(pause, stored.pause)) return undefined;

  // An operator may have resumed the job while its pause was missing.
  const resumedAt = getLastResumeTime(stored);
  const hasEndedSince = pause.until === undefined && resumedAt >= pause.since;
  const isSkipped = hasEndedSince && stored.idleResume?.at === resumedAt && stored.idleResume.skip;
  const skips = [stored.skippedUntil, known.skippedUntil, isSkipped ? resumedAt : undefined];
  const skippedUntil = Math.max(...skips.map((time) => time ?? -Infinity));

  return {
    ...stored,
    pause: hasEndedSince ? { ...pause, until: resumedAt } : pause,
    ...(Number.isFinite(skippedUntil) && { skippedUntil }),
  };
}

function isNewer(pause: Pause, other: Pause | undefined): boolean {
  if (!other) return true;
  return pause.since === other.since
    ? pause.until !== undefined && other.until === undefined
    : pause.since > other.since;
}
