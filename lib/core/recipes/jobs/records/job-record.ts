/*
 * The job record is a small JSON text in the backend, under the job's key. All processes read it to decide whether a
 * tick, or a `once()` task, still has to run. A run writes it twice: `run` at its start, and `settled` and `last` at
 * its end. A `run` that stays in the record makes the next holder of the lock repeat the work, which is a "takeover".
 */

import { isObject } from '../../../util/is-object.js';
import { LockBackendError } from '../../../contract/errors.js';

/** Limits takeovers, so that a job that crashes or blocks its process cannot do so with every process in turn. */
export const MAX_ATTEMPTS = 3;

/**
 * How a run ended: the callback returned (`done`) or threw (`failed`), or every attempt died, lost the lock or
 * outlasted `maxHold` (`givenUp`).
 */
export type RunOutcome = 'done' | 'failed' | 'givenUp';

/** A run that has started. All times are in ms since the Unix epoch, on the backend's clock. */
export interface StartedRun {
  /** The random ID of this attempt. */
  readonly id: string;
  /** When the run was due. Absent for `once()`, which has no schedule. */
  readonly tick?: number;
  /** When this attempt started. */
  readonly since: number;
  /** The number of consecutive attempts that started and did not finish, including this one. */
  readonly attempt: number;
  /**
   * Present only in a scheduled run with `maxHold`. `true` if the run has outlasted `maxHold`, and may still finish. See
   * `late-runs.ts`.
   */
  readonly isLate?: boolean;
}

export interface EndedRun {
  readonly tick?: number;
  readonly since: number;
  readonly ended: number;
  readonly outcome: RunOutcome;
  /** Present only if the run of a job has ended after `maxHold`. */
  readonly isLate?: true;
}

/** The state of a job or of a `once()` key. It is stored as JSON in the backend, so the field names must not change. */
export interface JobRecord {
  /**
   * All ticks up to and including this time are settled, and will not run again. For `once()`: when the run completed.
   */
  readonly settled?: number;
  /** The unfinished run. It is still running, or its process died, lost the lock or was shut down. */
  readonly run?: StartedRun;
  /** The last run that ended. */
  readonly last?: EndedRun;
  /** The next tick of the schedule. */
  readonly next?: number;
}

/** The record that a run writes at its end, if no other run has changed the record. */
export interface SettledRecord extends JobRecord {
  readonly settled: number;
  readonly last: EndedRun;
}

/** Whether the record has a run that must be taken over. A forced run of a settled tick need not be. */
export function hasUnsettledRun({ run, settled = -Infinity }: JobRecord): boolean {
  return run !== undefined && (run.tick ?? Infinity) > settled;
}

const TIME_FIELDS = new Set(['settled', 'tick', 'since', 'ended', 'next']);

/** Writes times as ISO strings, so that people can read the stored record. */
export function serializeJobRecord(record: JobRecord): string {
  return JSON.stringify(record, (name, value: unknown) =>
    TIME_FIELDS.has(name) && typeof value === 'number' ? new Date(value).toISOString() : value,
  );
}

/**
 * Parses a stored record. Unknown fields are tolerated, because a later version may add some.
 *
 * @throws LockBackendError if the text is not a valid job record
 */
export function parseJobRecord(key: string, text: string | undefined): JobRecord {
  if (text === undefined) return {};

  try {
    const record: unknown = JSON.parse(text, (name, value: unknown) =>
      TIME_FIELDS.has(name) ? parseTime(name, value) : value,
    );
    if (isJobRecord(record)) return record;
  } catch {
    // Reported below. The parser's error is dropped because it can quote the stored text.
  }

  const message =
    'The job record (mark) of this key is invalid. Delete it from the backend. Its last run will then count as not done.';
  throw new LockBackendError(message, { key, outcome: 'not-applied' });
}

function parseTime(name: string, value: unknown): number | undefined {
  const ms = typeof value === 'string' ? Date.parse(value) : NaN;
  if (!Number.isNaN(ms)) return ms;
  // Release 3d77914 stores an invalid `next` if an interval is a string. The field can be dropped safely, because it is
  // computed again from the schedule.
  if (name === 'next') return undefined;
  throw new TypeError('Invalid timestamp.');
}

function isJobRecord(value: unknown): value is JobRecord {
  if (!isObject(value)) return false;
  const { run, last } = value;
  const isRunValid = run === undefined || (isObject(run) && typeof run['id'] === 'string' && isCount(run['attempt']));
  const isLastValid = last === undefined || (isObject(last) && typeof last['outcome'] === 'string');
  return isRunValid && isLastValid && [run, last].every((part) => !isObject(part) || typeof part['since'] === 'number');
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
