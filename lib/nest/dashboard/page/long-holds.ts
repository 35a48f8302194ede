import type { Holder, Job, State } from './api.js';

/** The default of `warnAfter`. */
const LONG_HOLD_MS = 60_000;

/** Returns the holders that keep their key for too long. */
export function findLongHolds({ locks, jobs }: State): Set<Holder> {
  const jobsByKey = new Map(jobs.filter(({ error }) => error === undefined).map((job) => [job.key, job]));
  return new Set(locks.flatMap(({ key, holders }) => holders.filter((each) => isLongHold(each, jobsByKey.get(key)))));
}

/** A leader holds its key by design, and a job may hold it until its next run. */
function isLongHold({ ageMs, role }: Holder, job: Job | undefined): boolean {
  if (role === 'job' && job) return job.states.some(({ code }) => code === 'delaysNextRun');
  return ageMs >= LONG_HOLD_MS && role !== 'leader';
}
