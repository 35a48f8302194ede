import type { JobRun } from '../recipes/jobs/records/job.status.js';

/** The label, the severity and the reason of each state. */
const STATES = {
  running: ['running', 'normal'],
  retrying: ['retrying', 'warning', 'The previous attempt did not finish.'],
  pastMaxHold: ['hung or late', 'warning', 'The run has outlasted maxHold.'],
  afterLateRun: ['hung or late', 'warning', 'An earlier run has outlasted maxHold.'],
  delaysNextRun: ['hung or late', 'warning', 'The run delays the next one.'],
  notResponding: ['not responding', 'error', 'Its process is dead, blocked or disconnected.'],
  interrupted: ['interrupted', 'error', 'Its process has ended or has lost the lock.'],
  unverified: ['started', 'normal', 'The backend cannot tell whether the run is alive.'],
  paused: ['paused', 'normal'],
  overdue: ['overdue', 'error', 'No run is recorded for the tick that is due.'],
  failing: ['failing', 'error'],
  late: ['late', 'warning', 'The last run outlasted maxHold, so it may have been cut short or repeated.'],
  scheduled: ['scheduled', 'normal'],
  skipped: ['scheduled', 'normal', 'Its next tick is unknown until a process starts the job.'],
  notScheduled: ['not scheduled', 'normal'],
  unknown: ['unknown', 'normal', 'The backend knows neither a run nor a next tick of this job.'],
  invalid: ['invalid', 'error'],
} as const;

export type JobStateCode = keyof typeof STATES;

/** One state of a job. A job can be in several, such as running and paused. */
export interface JobState {
  /** Identifies the state for a program. */
  readonly code: JobStateCode;
  /** The name that the dashboard and the command line show, such as `hung or late`. */
  readonly label: string;
  /** A `warning` or an `error` is a problem. */
  readonly severity: 'normal' | 'warning' | 'error';
  /** Why the job is in this state. */
  readonly reason?: string | undefined;
  /** What an operator can do about it. */
  readonly advice?: string | undefined;
  /** When the run, the pause, the delay or the failures began. */
  readonly since?: Date | undefined;
  /** How long ago that was, in ms. */
  readonly ageMs?: number | undefined;
  /** The process of the run, if this is the state of an unfinished run. */
  readonly process?: Pick<JobRun, 'instance' | 'host' | 'pid'> | undefined;
}

export function createJobState(code: JobStateCode): JobState {
  const [label, severity, reason] = STATES[code];
  return { code, label, severity, reason };
}
