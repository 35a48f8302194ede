/*
 * `pauseJob()` and `resumeJob()` store a job's pause in the backend (see `job-facts.ts`). If the backend loses its data, or
 * goes back to an earlier copy, a paused job would run again, or a resumed job would stop. So each process remembers the latest
 * pause that it has seen, and stores it again if the stored one is older or missing.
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

  // An operator may have resumed the job while its pause was missing. That call found no pause to end, and was stored as
  // `idleResume`. It ends the restored pause.
  const resumedAt = getLastResumeTime(stored);
  const hasEndedSince = pause.until === undefined && resumedAt >= pause.since;
  const wasResumedWithSkip = hasEndedSince && stored.idleResume?.at === resumedAt && stored.idleResume.skip;
  // The ticks that any `resumeJob({ skip: true })` has skipped stay skipped, so the latest of these times counts.
  const skipTimes = [stored.skippedUntil, known.skippedUntil, wasResumedWithSkip ? resumedAt : undefined];
  const skippedUntil = Math.max(...skipTimes.map((time) => time ?? -Infinity));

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
