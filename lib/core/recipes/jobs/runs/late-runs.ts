/*
 * A scheduled run with `maxHold` can end after a later run has started, in this process or in another. Its end is then
 * merged into the job record (see `job-record.ts`) as it is at that time. The functions here compute that record,
 * without I/O. `own` is the run of this process.
 *
 * - `settled` and `last` never go back, a tick that is done stays done, and the later run stays in the record.
 * - The record is never changed while its run has no `isLate` field. Such a run is forced or has no `maxHold`, and
 *   records its end only if the text is unchanged. Its tick would otherwise be repeated.
 * - The time alone cannot tell a slow run from a crashed one. So the holder marks its run as late before `maxHold`
 *   releases the key. A marked run may still finish, so it is no attempt of a newer tick.
 * - A late run may also never finish, and no other process may be left to notice that. So marking a run as late makes
 *   the job overdue, and marking the last attempt gives the tick up. If any run of that tick ends after all, it
 *   corrects both.
 * - No process takes over a run that was given up, and its own process may have died. So a process that starts removes
 *   it from the record. Its end can still be merged.
 */

import {
  type EndedRun,
  hasUnsettledRun,
  type JobRecord,
  MAX_ATTEMPTS,
  type SettledRecord,
  type StartedRun,
} from '../records/job-record.js';
import type { Schedule } from '../schedule/schedule.js';

/** Marks `own` as late at the time `now`, unless it has ended or another run has started. */
export function mergeLateMark(record: JobRecord, own: StartedRun, now: number): JobRecord | undefined {
  if (record.run?.id !== own.id) return undefined;

  const run = { ...record.run, isLate: true };
  const { tick, since } = run;
  if (tick === undefined || !hasUnsettledRun(record)) return { ...record, run };

  const next = Math.min(tick, record.next ?? tick);
  if (!isLastAttempt(record)) return { ...record, run, next };
  return { settled: tick, run: { ...run, attempt: 0 }, last: { tick, since, ended: now, outcome: 'givenUp' }, next };
}

/** Whether no other attempt may follow the record's run. */
export function isLastAttempt(record: JobRecord): boolean {
  return hasUnsettledRun(record) && (record.run?.attempt ?? 0) >= MAX_ATTEMPTS;
}

/** Whether a run for `tick` follows a run of an older tick that may only be slow. */
export function overtakesLateRun({ run }: JobRecord, tick: number): boolean {
  return run?.isLate === true && tick > (run.tick ?? tick);
}

/** A start beside a late run does not advance `next`, so that a job whose runs never end becomes overdue. */
export function keepOverdue(record: JobRecord, upcoming: Pick<JobRecord, 'next'>): Pick<JobRecord, 'next'> {
  const { run, next = Infinity } = record;
  return run?.isLate && next < (upcoming.next ?? Infinity) ? { next } : upcoming;
}

/** Returns the record with the end of `own`, or `undefined` if the record must stay as it is. */
export function mergeEnd(record: JobRecord, own: StartedRun, ended: SettledRecord): JobRecord | undefined {
  const otherRun = record.run?.id === own.id ? undefined : record.run;
  if (otherRun && otherRun.isLate === undefined) return undefined;

  const last = isNewerEnd(ended.last, record.last) ? ended.last : record.last;
  if (last === record.last && otherRun === record.run) return undefined;

  const isRecordLost = record.settled === undefined && record.run === undefined;
  const settled = Math.max(ended.settled, record.settled ?? -Infinity);
  const next = isRecordLost || (record.next ?? Infinity) <= ended.settled ? ended.next : record.next;
  // The attempts of a settled tick must not add up to giving it up.
  const run = otherRun && (otherRun.tick ?? Infinity) <= settled ? { ...otherRun, attempt: 0 } : otherRun;
  return { settled, ...(run && { run }), ...(last && { last }), ...(next !== undefined && { next }) };
}

/**
 * Returns the record for a run that has lost its lease, and has then thrown. Its tick is repeated, and the attempt
 * counts. If a newer tick has started instead, the run has failed.
 */
export function mergeUnfinished(record: JobRecord, own: StartedRun, failed: SettledRecord): JobRecord | undefined {
  const { run } = record;
  if (run?.id !== own.id) return (run?.tick ?? -Infinity) > failed.settled ? mergeEnd(record, own, failed) : undefined;
  if (hasUnsettledRun(record)) return { ...record, run: { ...run, isLate: false } };

  // The tick has been given up or done, and its last attempt has now ended. So the job waits for its next tick.
  const next = (record.next ?? Infinity) <= failed.settled ? failed.next : record.next;
  return withoutRun(record, next);
}

/** Takes back the attempt of an interrupted run, so that it does not count towards giving the tick up. */
export function mergeRefund(record: JobRecord, own: StartedRun): JobRecord | undefined {
  const { run } = record;
  return run?.id === own.id
    ? keepUnlessSettled(record, { ...run, attempt: Math.min(run.attempt, own.attempt - 1) })
    : undefined;
}

/** Returns the record without the late run that was given up, or `undefined` if it has no such run. */
export function dropGivenUpRun(record: JobRecord, schedule: Schedule): JobRecord | undefined {
  const { run, last, settled, next = Infinity } = record;
  const isGivenUp = run?.isLate && last?.outcome === 'givenUp' && last.since === run.since;
  if (!isGivenUp || settled === undefined) return undefined;

  return withoutRun(record, next <= settled ? schedule.nextDue(settled) : record.next);
}

/** Whether the record shows that another run has repeated the tick of `own`. */
export function isRepeated({ run, last }: JobRecord, own: StartedRun, end: EndedRun): boolean {
  if (run?.id === own.id) return false;

  // Only a later attempt replaces `own`. That one may be gone too, and an earlier attempt may have replaced its outcome.
  const hasOnlyEarlierEnd = !run && last !== undefined && last.tick === own.tick && last.since < own.since;
  if (hasOnlyEarlierEnd) return end.isLate === true && own.attempt < MAX_ATTEMPTS;

  return [run, last].some((other) => other !== undefined && other.tick === own.tick && other.since > own.since);
}

/** Stores a run that will not finish. If a late run has settled its tick, no takeover would ever remove it. */
function keepUnlessSettled(record: JobRecord, run: StartedRun): JobRecord {
  return hasUnsettledRun(record) ? { ...record, run } : withoutRun(record, record.next);
}

function withoutRun({ settled, last }: JobRecord, next: number | undefined): JobRecord {
  return { ...(settled !== undefined && { settled }), ...(last && { last }), ...(next !== undefined && { next }) };
}

function isNewerEnd(end: EndedRun, last: EndedRun | undefined): boolean {
  if (!last) return true;
  if (end.tick !== last.tick) return (end.tick ?? -Infinity) > (last.tick ?? -Infinity);
  if (last.outcome === 'givenUp') return true;
  // A tick is done if any of its runs has returned, whichever ends first.
  return end.outcome === last.outcome ? end.since > last.since : end.outcome === 'done';
}
