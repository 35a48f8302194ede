import { addEnd, findOrigin, getActivePause, isBeforeLoss, type JobFacts } from './job-facts.js';
import type { EndedRun, JobRecord } from './job-record.js';
import type { JobRecordSnapshot } from './job-record.repository.js';

/** When a job last ran and when it is next due. Any process that uses the same backend can read this status. */
export interface JobStatus {
  /** The last run that ended, or `undefined` if there is none, or the backend has lost it (see `historyLostAt`). */
  readonly lastRun: JobRun | undefined;
  /**
   * The run that has started but not ended. Its process may have died or shut down without another process taking over
   * yet.
   */
  readonly running: Omit<JobRun, 'endedAt' | 'outcome'> | undefined;
  /** When the next run is due. `undefined` if the schedule has no more ticks, or no process has started the job yet. */
  readonly nextDue: Date | undefined;
  /**
   * How late the next run is in ms, or 0 if it is not due yet or the job is paused. A value that keeps growing means that
   * the job has stopped running.
   */
  readonly overdueMs: number;
  /** The period of an `@Interval` job, which can be overdue for this long although it is healthy. */
  readonly intervalMs: number | undefined;
  /** When the last successful run ended, or `undefined` if there is none. */
  readonly lastSuccess: Date | undefined;
  /** The last error that a scheduled job has thrown. It stays after a success. */
  readonly lastError: JobError | undefined;
  /** For how many ms every run has failed or was given up. 0 if the last run has succeeded, or there is no `lastRun`. */
  readonly failingMs: number;
  /** Set from `pauseJob()` until `resumeJob()`. */
  readonly paused: JobPause | undefined;
  /**
   * When a process last noticed that the backend had lost data of the job. Runs before that time can be missing. So a missing
   * `lastRun` does not mean that there was none, and an earlier `lastSuccess` or `lastError` may not be the latest.
   */
  readonly historyLostAt?: Date | undefined;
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
   * died, lost the lock or outlasted `maxHold`.
   */
  readonly outcome: EndedRun['outcome'];
  /** The `instance` option of the run's process. `undefined` for `once()`, and for a run that was stored without it. */
  readonly instance: string | undefined;
  /** The host name of that process. */
  readonly host: string | undefined;
  /** The process ID on that host. */
  readonly pid: number | undefined;
}

/** An error of a job. Its message is not stored, because it can contain personal data. */
export interface JobError {
  /** The name of the error or of its class. For a thrown value that is no object, its type, such as `string`. */
  readonly name: string;
  /** The error's `code`, if it is a number or a single word, such as `ECONNREFUSED`. */
  readonly code: string | undefined;
  /** When the failed run ended. */
  readonly at: Date;
}

/** A pause of a job. */
export interface JobPause {
  /** When the job was paused. */
  readonly since: Date;
  /** The reason that was passed to `pauseJob()`. */
  readonly reason: string;
}

/** Combines the two values that the backend has for a job: its record, and its facts (see `job-facts.ts`). */
export function toJobStatus({ record, now }: JobRecordSnapshot, stored: JobFacts): JobStatus {
  const { run, next } = record;
  // The facts are written after the record, so they may still lack the end of the last run.
  const facts = record.last ? addEnd(stored, record.last) : stored;
  const last = findLastRun(record, facts);
  const { lastError, failingSince = last?.ended ?? now } = facts;
  const pause = getActivePause(facts);
  // The ticks of a pause only become due when it ends.
  const resumedAt = facts.pause?.until ?? -Infinity;
  // Only a process that has the schedule can replace a skipped tick. The real next one is at most one period away.
  const isNextSkipped = next !== undefined && next <= (facts.skippedUntil ?? -Infinity);
  const skippedMs = isNextSkipped ? (findPeriodMs(record, facts) ?? 0) : 0;
  const dueSince = Math.max(next ?? Infinity, resumedAt + skippedMs);

  const toRunStart = ({ tick, since }: { readonly tick?: number; readonly since: number }) => {
    const { instance, host, pid } = findOrigin(facts, since) ?? {};
    return { tick: toDate(tick), startedAt: new Date(since), instance, host, pid };
  };

  return {
    lastRun: last && { ...toRunStart(last), endedAt: new Date(last.ended), outcome: last.outcome },
    running: run && toRunStart(run),
    nextDue: toDate(next),
    overdueMs: pause ? 0 : Math.max(0, now - dueSince),
    intervalMs: facts.intervalMs,
    lastSuccess: toDate(facts.lastSuccess),
    lastError: lastError && { name: lastError.name, code: lastError.code, at: new Date(lastError.at) },
    failingMs: last && last.outcome !== 'done' ? Math.max(0, now - failingSince) : 0,
    paused: pause && { since: new Date(pause.since), reason: pause.reason },
    historyLostAt: toDate(facts.historyLostAt),
  };
}

/**
 * Returns the record's last run, unless a later one was lost. A process restores `settled` over an earlier copy of the
 * record, whose last run stays. `historyLostAt` alone proves nothing, because a run that has ended during the outage can be
 * recorded afterwards.
 */
export function findLastRun({ last, settled = -Infinity }: JobRecord, facts: JobFacts): EndedRun | undefined {
  return last && settled > last.since && isBeforeLoss(facts, last.ended) ? undefined : last;
}

/** Returns the job's interval, or else the time from its last tick to its next one. */
export function findPeriodMs({ last, next }: JobRecord, { intervalMs }: JobFacts): number | undefined {
  if (intervalMs !== undefined || last?.tick === undefined || next === undefined) return intervalMs;
  return next > last.tick ? next - last.tick : undefined;
}

function toDate(time: number | undefined): Date | undefined {
  return time === undefined ? undefined : new Date(time);
}
