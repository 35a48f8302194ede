/*
 * A scheduled job has two marks (short compare-and-set texts) in the backend:
 *
 * - Its record says which ticks are settled, and which run is in progress (see `job-record.ts`).
 * - Its facts are everything else. Some decide whether a tick runs, such as the pause. Others are for operators, such as the
 *   host of a run and the last error.
 *
 * The two are separate, because a write of the record may drop the fields that it does not know. The facts are stored as
 * JSON, so the field names must not change. All times are in ms since the Unix epoch, on the backend's clock.
 *
 * The record and the facts are written one after the other, and some processes write no facts, for example because that
 * write fails. So the record decides which runs exist, and the facts describe a run only if they name its start time.
 */

import {
  type Fields,
  hasFields,
  isBoolean,
  isNumber,
  isText,
  listOf,
  objectOf,
  optional,
} from '../../../util/field-checks.js';
import { parseVersionedJson, toAsciiJson } from '../../../util/record-text.js';
import type { EndedRun, JobRecord } from './job-record.js';

export interface Pause {
  readonly since: number;
  readonly reason: string;
  /** When the job was resumed. An ended pause stays, because the ticks in it are neither missed nor overdue. */
  readonly until?: number;
}

/** The process of the run that started at `since`. */
export interface RunOrigin {
  readonly since: number;
  readonly host: string;
  readonly pid: number;
  readonly instance: string;
}

/** Identifies an error without its message, which can contain personal data. */
export interface ErrorKind {
  readonly name: string;
  readonly code?: string | undefined;
}

export interface JobFacts {
  /** The latest pause. */
  readonly pause?: Pause | undefined;
  /**
   * The latest `resumeJob()` that found no pause to end. If the backend had lost the pause at that time, a process that
   * remembers it stores it again later, and this field shows that it has ended (see `lost-pause.ts`).
   */
  readonly idleResume?: { readonly at: number; readonly skip: boolean } | undefined;
  /** When the job was last resumed with `skip`. No run starts for a tick up to this time. */
  readonly skippedUntil?: number | undefined;
  /** The machine's time zone, if the job's ticks depend on it (see `zone-change.ts`). */
  readonly timeZone?: string | undefined;
  /** The offsets of `timeZone` in January and July. */
  readonly zoneOffsets?: readonly number[] | undefined;
  /** The latest tick that a starting process has reported as missed. */
  readonly missedUntil?: number | undefined;
  /** The random ID of that report. If several processes try to report the tick, it tells them whose write has won. */
  readonly missedId?: string | undefined;
  /** The period of a job such as an `@Interval`, whose timer is not aligned with its ticks and can fire up to one period later. */
  readonly intervalMs?: number | undefined;
  /** When a running process last found that the backend had lost a part of the job's record. Earlier runs can be missing. */
  readonly historyLostAt?: number | undefined;
  /** The latest run that has started. */
  readonly run?: RunOrigin | undefined;
  /** The latest run that has ended. */
  readonly last?: RunOrigin | undefined;
  /** When the latest successful run ended. */
  readonly lastSuccess?: number | undefined;
  readonly lastError?: (ErrorKind & { readonly at: number }) | undefined;
  /** When the first run ended that has failed since the last success. */
  readonly failingSince?: number | undefined;
}

/** Returns the job's pause, unless it has ended. */
export function getActivePause({ pause }: JobFacts): Pause | undefined {
  return pause?.until === undefined ? pause : undefined;
}

/** Returns when `resumeJob()` was last called, or `-Infinity`. */
export function getLastResumeTime({ pause, idleResume }: JobFacts): number {
  return Math.max(pause?.until ?? -Infinity, idleResume?.at ?? -Infinity);
}

/** Whether the time is within the job's latest pause. */
export function isDuringPause({ pause }: JobFacts, time: number): boolean {
  return pause !== undefined && time >= pause.since && time <= (pause.until ?? Infinity);
}

/** Whether the backend has lost data of the job since this time. */
export function isBeforeLoss({ historyLostAt = -Infinity }: JobFacts, time: number): boolean {
  return time < historyLostAt;
}

export function findOrigin({ run, last }: JobFacts, since: number): RunOrigin | undefined {
  return [last, run].find((origin) => origin?.since === since);
}

/** Adds a start, and the end of the previous run, which that run may not have added. Starts can arrive in any order. */
export function addStart(facts: JobFacts, { last }: JobRecord, origin: RunOrigin): JobFacts {
  const run = origin.since >= (facts.run?.since ?? -Infinity) ? origin : facts.run;
  return { ...(last ? addEnd(facts, last, findOrigin(facts, last.since)) : facts), run };
}

/** Adds the end of a run. Late runs end in any order, so no time goes back. Adding an end twice changes nothing. */
export function addEnd(facts: JobFacts, { ended, outcome }: EndedRun, origin?: RunOrigin, error?: ErrorKind): JobFacts {
  // With these defaults, any end is later than a missing success, and earlier than a missing failure.
  const { lastSuccess = -Infinity, failingSince = Infinity } = facts;
  const last = origin && origin.since >= (facts.last?.since ?? -Infinity) ? origin : facts.last;

  if (outcome === 'done') {
    // A success ends a series of failures, unless that series has begun after it.
    const laterFailure = failingSince > ended ? facts.failingSince : undefined;
    return { ...facts, last, lastSuccess: Math.max(lastSuccess, ended), failingSince: laterFailure };
  }

  // A success may have been lost after a failure that precedes a loss of data.
  const startsSeries = ended >= lastSuccess && !isBeforeLoss(facts, ended);

  return {
    ...(error ? addError(facts, error, ended) : facts),
    last,
    failingSince: startsSeries ? Math.min(failingSince, ended) : facts.failingSince,
  };
}

/** Adds an error, unless a later one is known. */
export function addError(facts: JobFacts, error: ErrorKind, at: number): JobFacts {
  return at >= (facts.lastError?.at ?? -Infinity) ? { ...facts, lastError: { ...error, at } } : facts;
}

/**
 * @param maxLength the backend's limit for a mark. The reason of a pause may use a fifth of it, and each of the four names of
 * hosts and instances a twenty-fifth. Longer texts are shortened, which built-in backends never need
 */
export function serializeJobFacts(facts: JobFacts, maxLength: number): string {
  const { pause, run, last } = facts;
  const shortenOrigin = (origin: RunOrigin): RunOrigin => ({
    ...origin,
    host: shorten(origin.host, maxLength / 25),
    instance: shorten(origin.instance, maxLength / 25),
  });
  return toAsciiJson({
    v: 1,
    ...facts,
    pause: pause && { ...pause, reason: shorten(pause.reason, maxLength / 5) },
    run: run && shortenOrigin(run),
    last: last && shortenOrigin(last),
  });
}

/** Removes characters from the end until the escaped text fits. */
function shorten(text: string, maxLength: number): string {
  let shortened = text;
  while (toAsciiJson([shortened]).length - '[""]'.length > maxLength) shortened = shortened.slice(0, -1);
  return shortened;
}

const ORIGIN_FIELDS: Fields<RunOrigin> = { since: isNumber, host: isText, pid: isNumber, instance: isText };

const FACT_FIELDS: Fields<JobFacts> = {
  pause: optional(objectOf({ since: isNumber, reason: isText, until: optional(isNumber) })),
  idleResume: optional(objectOf({ at: isNumber, skip: isBoolean })),
  skippedUntil: optional(isNumber),
  timeZone: optional(isText),
  zoneOffsets: optional(listOf(isNumber)),
  missedUntil: optional(isNumber),
  missedId: optional(isText),
  intervalMs: optional(isNumber),
  historyLostAt: optional(isNumber),
  run: optional(objectOf(ORIGIN_FIELDS)),
  last: optional(objectOf(ORIGIN_FIELDS)),
  lastSuccess: optional(isNumber),
  lastError: optional(objectOf({ name: isText, code: optional(isText), at: isNumber })),
  failingSince: optional(isNumber),
};

/** Returns `undefined` if the text is invalid or has another format version. Unknown fields are kept. */
export function parseJobFacts(text: string): JobFacts | undefined {
  const facts = parseVersionedJson(text);
  return hasFields(facts, FACT_FIELDS) ? facts : undefined;
}
