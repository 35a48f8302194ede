import type { EndedRun } from './job-record.js';
import type { JobRecordSnapshot } from './job-record.repository.js';

/** When a job last ran and when it is next due. Any process that uses the same backend can read this status. */
export interface JobStatus {
  /** The last run that ended, or `undefined` if there is none. */
  readonly lastRun: JobRun | undefined;
  /**
   * The run that has started but not ended. Its process may have died or shut down without another process taking over
   * yet.
   */
  readonly running: Omit<JobRun, 'endedAt' | 'outcome'> | undefined;
  /** When the next run is due. `undefined` if the schedule has no more ticks, or no process has started the job yet. */
  readonly nextDue: Date | undefined;
  /**
   * How late the next run is in ms, or 0 if it is not due yet. A value that keeps growing means that the job has
   * stopped running.
   */
  readonly overdueMs: number;
}

/** A finished run of a scheduled job or of `once()`. */
export interface JobRun {
  /** When the run was due. `undefined` for `once()`, which has no schedule. */
  readonly tick: Date | undefined;
  /** When the run started. */
  readonly startedAt: Date;
  /** When the run ended. */
  readonly endedAt: Date;
  /**
   * `done`: the callback returned. `failed`: it threw an error. `givenUp`: in three consecutive attempts, the process
   * died or lost the lock.
   */
  readonly outcome: EndedRun['outcome'];
}

export function toJobStatus({ record: { last, run, next }, now }: JobRecordSnapshot): JobStatus {
  const toRunStart = ({ tick, since }: { readonly tick?: number; readonly since: number }) => ({
    tick: tick === undefined ? undefined : new Date(tick),
    startedAt: new Date(since),
  });
  return {
    lastRun: last && { ...toRunStart(last), endedAt: new Date(last.ended), outcome: last.outcome },
    running: run && toRunStart(run),
    nextDue: next === undefined ? undefined : new Date(next),
    overdueMs: Math.max(0, now - (next ?? Infinity)),
  };
}
