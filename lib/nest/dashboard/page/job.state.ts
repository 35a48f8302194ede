/* Decides which states a job is in. A job can be in several, such as running and paused. */

import type { Job } from './api.js';
import { formatDuration, formatTime } from './format.js';
import { LONG_HOLD_MS } from './locks.view.js';
import type { Tone } from './parts.js';

export interface JobState {
  readonly label: string;
  /** `warning` and `danger` mark a problem. */
  readonly tone: Tone;
  readonly explanation?: string;
}

/** Every job is briefly overdue between its tick and the start of its run. */
const OVERDUE_AFTER_MS = 5_000;
/** A long run is normal for the job until it takes this many times as long as the last one. */
const SLOW_RUN_FACTOR = 3;

/** Returns at least one state. */
export function getJobStates(job: Job): JobState[] {
  if (job.error !== undefined) return [{ label: 'Invalid', tone: 'danger', explanation: job.error }];
  const states = [getRunState(job), getScheduleState(job)].filter((state) => state !== undefined);
  if (states.length > 0) return states;
  if (job.nextDue !== undefined) return [{ label: 'Scheduled', tone: 'neutral' }];
  if (job.lastRun) return [{ label: 'Not scheduled', tone: 'neutral' }];

  const explanation = 'The backend knows no run of this job. After a data loss, the next run restores its status.';
  return [{ label: 'Unknown', tone: 'neutral', explanation }];
}

export function getProblem(job: Job): JobState | undefined {
  return getJobStates(job).find(({ tone }) => tone === 'warning' || tone === 'danger');
}

/** The timer of an `@Interval` job fires up to one interval after its tick. */
export function isOverdue({ overdueMs, intervalMs = 0 }: Job): boolean {
  return overdueMs > intervalMs + OVERDUE_AFTER_MS;
}

function getRunState(job: Job): JobState | undefined {
  switch (job.health?.state) {
    case undefined:
      return undefined;
    case 'active': {
      const explanation = explainDelay(job, job.health.ageMs);
      return explanation ? { label: 'Hung or late', tone: 'warning', explanation } : { label: 'Running', tone: 'info' };
    }
    case 'pastMaxHold':
      return { label: 'Hung or late', tone: 'warning', explanation: 'The run has outlasted maxHold.' };
    case 'silent':
      return { label: 'Not responding', tone: 'danger', explanation: 'Its process is dead, blocked or disconnected.' };
    case 'interrupted':
      return { label: 'Interrupted', tone: 'danger', explanation: 'Its process has ended or has lost the lock.' };
    case 'unknown':
      return { label: 'Started', tone: 'neutral', explanation: 'The backend cannot tell whether the run is alive.' };
  }
}

/** Returns why an active run is taking too long, if it is. */
function explainDelay(job: Job, ageMs: number): string | undefined {
  // A run that has only just taken over is not the reason why its job is overdue.
  if (isOverdue(job) && ageMs > OVERDUE_AFTER_MS) return 'The next run is overdue.';
  if (ageMs < LONG_HOLD_MS) return undefined;

  const { lastRun } = job;
  if (lastRun?.outcome !== 'done') return 'The run has lasted over a minute.';
  const usualMs = Date.parse(lastRun.endedAt) - Date.parse(lastRun.startedAt);
  return ageMs > usualMs * SLOW_RUN_FACTOR ? `The last run took only ${formatDuration(usualMs)}.` : undefined;
}

function getScheduleState(job: Job): JobState | undefined {
  const { paused, running, lastRun, failingMs } = job;
  if (paused) return { label: 'Paused', tone: 'neutral', explanation: `since ${formatTime(paused.since)}` };

  if (!running && isOverdue(job)) {
    return { label: 'Overdue', tone: 'danger', explanation: 'No process has started it.' };
  }

  if (!lastRun || lastRun.outcome === 'done') return undefined;
  return { label: 'Failing', tone: 'danger', explanation: `for ${formatDuration(failingMs)}` };
}
