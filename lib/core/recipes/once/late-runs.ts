/*
 * A scheduled run with `maxHold` can end after a later run has started, in this process or in another. Its end is then
 * merged into the job record as it is at that time.
 *
 * - `settled` and `last` never go back, and the later run stays in the record.
 * - The record is never changed while its run has no `deadline`. Such a run, which includes every run of version 1.9.0
 *   and earlier, records its end only if the text is unchanged. Its tick would otherwise be repeated.
 * - A run that has outlasted `maxHold` may still finish, so it does not count as an attempt of a newer tick.
 */

import { driftMs } from '../../contract/deadline.js';
import type { HeldLease } from '../../lease/held-lease.js';
import type { EndedRun, JobRecord, SettledRecord, StartedRun } from './job-record.js';

/** @param now the backend's time in a reply that has just arrived */
export function getDeadlineField(lease: HeldLease, now: number): Pick<StartedRun, 'deadline'> {
  const { maxHoldMs } = lease.settings;
  if (maxHoldMs === Infinity) return {};

  const remainingMs = lease.grantedAt + maxHoldMs - lease.context.clock.mono();
  return { deadline: Math.floor(now + remainingMs - driftMs(maxHoldMs)) };
}

/** Whether a run for `tick` that starts at `now` follows a run of an older tick that may only be slow. */
export function overtakesLateRun({ run }: JobRecord, tick: number, now: number): boolean {
  if (run?.deadline === undefined || run.hasThrown) return false;
  return now >= run.deadline && tick > (run.tick ?? tick);
}

/** Returns the record with the end of `own`, or `undefined` if the record must stay as it is. */
export function mergeEnd(record: JobRecord, own: StartedRun, ended: SettledRecord): JobRecord | undefined {
  const otherRun = record.run?.id === own.id ? undefined : record.run;
  if (otherRun && otherRun.deadline === undefined) return undefined;

  const last = isNewerEnd(ended.last, record.last) ? ended.last : record.last;
  if (last === record.last && otherRun === record.run) return undefined;

  const settled = Math.max(ended.settled, record.settled ?? -Infinity);
  const next = record.next !== undefined && record.next <= ended.settled ? ended.next : record.next;
  // The attempts of a settled tick must not add up to giving it up.
  const run = otherRun && (otherRun.tick ?? Infinity) <= settled ? { ...otherRun, attempt: 0 } : otherRun;
  return { settled, ...(run && { run }), ...(last && { last }), ...(next !== undefined && { next }) };
}

/**
 * For a run that has thrown after losing its lease. Its tick is repeated, and the attempt counts. If a newer tick has
 * started instead, the run has failed.
 */
export function mergeUnfinished(record: JobRecord, own: StartedRun, failed: SettledRecord): JobRecord | undefined {
  const { run } = record;
  if (run?.id === own.id) return { ...record, run: { ...run, hasThrown: true } };
  return (run?.tick ?? -Infinity) > failed.settled ? mergeEnd(record, own, failed) : undefined;
}

/** Takes back the attempt of an interrupted run. */
export function mergeRefund(record: JobRecord, own: StartedRun): JobRecord | undefined {
  const { run } = record;
  return run?.id === own.id
    ? { ...record, run: { ...run, attempt: Math.min(run.attempt, own.attempt - 1) } }
    : undefined;
}

/** Whether the record shows that another run has repeated the tick of `own`. */
export function isRepeated({ run, last }: JobRecord, own: StartedRun): boolean {
  if (run?.id === own.id) return false;
  return [run, last].some((other) => other !== undefined && other.tick === own.tick && other.since > own.since);
}

function isNewerEnd(end: EndedRun, last: EndedRun | undefined): boolean {
  if (!last) return true;
  if (end.tick !== last.tick) return (end.tick ?? -Infinity) > (last.tick ?? -Infinity);
  return last.outcome === 'givenUp' || end.since > last.since;
}
