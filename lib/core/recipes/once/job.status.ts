import type { EndedRun } from './job-record.js';
import type { JobRecordSnapshot } from './job-record.repository.js';

/** When a job ran, and when it is due. Every process that uses the store can ask. */
export interface JobStatus {
  /** The last run that has ended; `undefined`: none has. */
  readonly lastRun: JobRun | undefined;
  /** A run that has begun and not ended. Its process may have died, or was shut down, and no other has taken the run over yet. */
  readonly running: Omit<JobRun, 'endedAt' | 'outcome'> | undefined;
  /** When the next run is due; `undefined`: never, or no process has started the job yet. */
  readonly nextDue: Date | undefined;
  /** How late the next run is, in ms; 0: it is not due yet. If it keeps growing, the job has stopped running. */
  readonly overdueMs: number;
}

export interface JobRun {
  /** When it was due; `undefined` for work without a schedule. */
  readonly tick: Date | undefined;
  readonly startedAt: Date;
  readonly endedAt: Date;
  /** `failed`: it threw an error; `givenUp`: three processes in a row have died, or lost the lock, while they ran it. */
  readonly outcome: EndedRun['outcome'];
}

export function toJobStatus({ record: { last, run, next }, now }: JobRecordSnapshot): JobStatus {
  const begun = ({ tick, since }: { readonly tick?: number; readonly since: number }) => ({
    tick: tick === undefined ? undefined : new Date(tick),
    startedAt: new Date(since),
  });
  return {
    lastRun: last && { ...begun(last), endedAt: new Date(last.ended), outcome: last.outcome },
    running: run && begun(run),
    nextDue: next === undefined ? undefined : new Date(next),
    overdueMs: Math.max(0, now - (next ?? Infinity)),
  };
}
