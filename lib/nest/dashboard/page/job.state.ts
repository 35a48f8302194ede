/* Decides which states a job is in. A job can be in several, such as running and paused. */

import type { Job } from './api.js';
import { formatCount, formatDuration, formatTime } from './format.js';
import type { Tone } from './parts.js';

export interface JobState {
  readonly label: string;
  /** `warning` and `danger` mark a problem. */
  readonly tone: Tone;
  readonly explanation?: string;
}

/** Every job is briefly overdue between its tick and the start of its run. */
const OVERDUE_AFTER_MS = 5_000;

/** Returns at least one state. */
export function getJobStates(job: Job): JobState[] {
  if (job.error !== undefined) return [{ label: 'Invalid', tone: 'danger', explanation: job.error }];
  const states = [getRunState(job), getScheduleState(job)].filter((state) => state !== undefined);
  if (states.length > 0) return states;
  if (job.nextDue !== undefined) return [{ label: 'Scheduled', tone: 'neutral' }];
  if (job.lastRun) return [{ label: 'Not scheduled', tone: 'neutral' }];

  const explanation = 'The backend knows neither a run nor a next tick of this job.';
  return [{ label: 'Unknown', tone: 'neutral', explanation }];
}

export function getProblem(job: Job): JobState | undefined {
  return getJobStates(job).find(({ tone }) => tone === 'warning' || tone === 'danger');
}

/** The timer of an `@Interval` job fires up to one interval after its tick. */
export function isOverdue({ overdueMs, intervalMs = 0 }: Job): boolean {
  return overdueMs > intervalMs + OVERDUE_AFTER_MS;
}

/**
 * Whether a run of this age keeps the next one waiting. A run that has only just taken over is not the reason why its
 * job is overdue, and the timer of an `@Interval` job fires again one interval after it has started the run.
 */
export function delaysNextRun({ overdueMs, intervalMs = 0 }: Job, ageMs: number): boolean {
  return Math.min(overdueMs, ageMs - intervalMs) > OVERDUE_AFTER_MS;
}

/** Whether the job has a problem that would stay for ever if no process schedules the job any more. */
export function mayBeRemoved(job: Job): boolean {
  const isHeld = job.health?.state === 'active' || job.health?.state === 'silent';
  if (isHeld || job.error !== undefined || getProblem(job) === undefined) return false;
  return job.nextDue === undefined || isOverdue(job);
}

function getRunState(job: Job): JobState | undefined {
  switch (job.health?.state) {
    case undefined:
      return undefined;
    case 'active':
      return getActiveRunState(job, job.health);
    case 'pastMaxHold':
      return hungOrLate('The run has outlasted maxHold.');
    case 'silent':
      return { label: 'Not responding', tone: 'danger', explanation: 'Its process is dead, blocked or disconnected.' };
    case 'interrupted':
      return { label: 'Interrupted', tone: 'danger', explanation: 'Its process has ended or has lost the lock.' };
    case 'unknown':
      return { label: 'Started', tone: 'neutral', explanation: 'The backend cannot tell whether the run is alive.' };
  }
}

/** A run that follows an unfinished one is no sign of health, because a job that always hangs starts again and again. */
function getActiveRunState(job: Job, { ageMs, unfinishedAttempts }: NonNullable<Job['health']>): JobState {
  if (followsLateRun(job)) return hungOrLate('An earlier run has outlasted maxHold.');
  if (delaysNextRun(job, ageMs)) return hungOrLate('The run delays the next one.');
  if (unfinishedAttempts === 0) return { label: 'Running', tone: 'info' };

  const explanation = `${formatCount(unfinishedAttempts, 'attempt')} before this one did not finish.`;
  return { label: 'Retrying', tone: 'warning', explanation };
}

/**
 * Whether an earlier run has outlasted `maxHold` and has not ended. Only then is the job's next tick not later than the
 * tick of the current run.
 */
function followsLateRun({ running, nextDue }: Job): boolean {
  return running?.tick !== undefined && nextDue !== undefined && Date.parse(nextDue) <= Date.parse(running.tick);
}

function hungOrLate(explanation: string): JobState {
  return { label: 'Hung or late', tone: 'warning', explanation };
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
