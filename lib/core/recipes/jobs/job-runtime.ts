import type { LockerContext } from '../../lease/context.js';
import type { Candidacy, RetryLoop } from '../retry-loop.js';
import type { JobFactsRepository } from './records/job-facts.repository.js';
import type { JobSettings } from './job-settings.js';
import type { JobThrottles } from './job-throttle.js';
import type { ProgressRepository } from './records/progress.repository.js';
import type { Schedule } from './schedule/schedule.js';
import type { TimerState } from './ticks/timer-state.js';

/** The parts of a job that the application can replace while the job exists. */
export interface JobDefinition {
  readonly schedule: Schedule;
  /** Requests the job's lock, with the job's options. */
  readonly candidacy: Candidacy;
}

/** The state that a `Job` shares with its helpers. */
export interface JobRuntime {
  readonly context: LockerContext;
  readonly locker: object;
  /** The full key, including the namespace. */
  readonly key: string;
  readonly label: string;
  /** The job record, which says which ticks have run (see `job-record.ts`). */
  readonly records: ProgressRepository;
  /** What else is stored about the job, such as its pause (see `job-facts.ts`). */
  readonly facts: JobFactsRepository;
  readonly retryLoop: RetryLoop;
  readonly throttles: JobThrottles;
  readonly settings: Readonly<JobSettings>;
  readonly timer: TimerState;
  /** Aborts when the job is stopped, or a shutdown begins. No run starts afterwards. */
  readonly stopSignal: AbortSignal;
  /** Aborts when the current run must stop too: with `Job.stop()`, or when the drain of a shutdown has passed. */
  readonly interruptSignal: AbortSignal;
  definition: JobDefinition;
}

/** Accesses the job record before a run, with retries. Each attempt is throttled. Returns `undefined` if the job is stopped. */
export function retryThrottled<T>(
  { retryLoop, throttles, stopSignal: signal }: JobRuntime,
  attempt: () => Promise<T>,
  { holdsLock = false } = {},
): Promise<T | undefined> {
  // A job that holds its lock goes first. Otherwise every job would hold a lease, and block `runNow()`, while it waits.
  const priority = holdsLock ? 1 : 0;
  return retryLoop.retry(() => throttles.starts.run(attempt, { priority, signal }));
}
