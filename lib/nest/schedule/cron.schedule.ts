/*
 * The ticks of a cron expression are the instants at which the local time matches its fields. `cron` cannot provide
 * them: it has no search for the previous tick, and around a daylight saving change its results depend on when it is
 * asked, whereas all processes must agree on the ticks.
 *
 * A daylight saving change skips or repeats a period of local time, usually an hour:
 * - A job that runs continuously, such as an hourly job, follows elapsed time. It has no ticks for a skipped period, and
 *   ticks in both passes of a repeated period.
 * - Any other job runs once. Its matches in a skipped period become one tick at the end of that period, and a repeated
 *   period has ticks only in its first pass.
 *
 * Times are in ms since the epoch. A local time is such a time plus the zone's offset, and has `local` in its name.
 */

import type { Schedule } from '../../core/recipes/jobs/schedule/schedule.js';
import { listsTimesOfDay, parseCronExpression } from './cron.expression.js';
import { type CronFields, DAY_MS, findMatch, HOUR_MS, MAX_SEARCH_MS, SECOND_MS } from './cron.fields.js';
import { describeMachineZone } from './machine-zone.js';
import {
  type CronZone,
  findOffsetChange,
  isMachineZone,
  type OffsetAt,
  type OffsetChange,
  parseZone,
} from './time-zone.js';

/** Longer than any daylight saving shift. */
const MAX_SHIFT_MS = 3 * HOUR_MS;
/** A period of this length contains at most one offset change. */
const SEARCH_STEP_MS = 2 * DAY_MS;

/** A parsed expression in its time zone. */
interface Cron {
  readonly fields: CronFields;
  readonly offsetAt: OffsetAt;
  /** Whether the expression lists times of day, instead of repeating at an interval. */
  readonly hasFixedTimes: boolean;
}

/** A step of the search either ends it, or rules out all times before a later one. */
type SearchResult = { readonly tick: number | undefined } | { readonly noTickBefore: number };

/** @throws LockOptionsError if the expression or the time zone is invalid */
export function createCronSchedule(expression: string, zone: CronZone): Schedule {
  return createFieldSchedule(expression, parseCronExpression(expression), parseZone(zone), isMachineZone(zone));
}

/** Creates the schedule of an expression that is already parsed. */
export function createFieldSchedule(
  expression: string,
  fields: CronFields,
  zone: OffsetAt,
  followsMachine: boolean,
): Schedule {
  const hasFixedTimes = listsTimesOfDay(expression);

  const inZone = (offsetAt: OffsetAt): Schedule => {
    const cron: Cron = { fields, offsetAt, hasFixedTimes };
    return { nextDue: (after) => findNextTick(cron, after), lastDue: (at) => findLastTick(cron, at), offsetAt };
  };

  const machineZone = followsMachine ? describeMachineZone({ source: expression, fields, inZone }, zone) : undefined;
  return { ...inZone(zone), machineZone };
}

function findNextTick(cron: Cron, after: number): number | undefined {
  const nextSecond = (Math.floor(after / SECOND_MS) + 1) * SECOND_MS;
  let result = searchFrom(cron, nextSecond);
  while ('noTickBefore' in result) result = searchFrom(cron, result.noTickBefore);
  return result.tick;
}

/** Looks for the first tick at or after `from`, for as long as the offset at `from` is known to apply. */
function searchFrom(cron: Cron, from: number): SearchResult {
  const offset = cron.offsetAt(from);
  const localMatch = findMatch(cron.fields, from + offset);
  if (localMatch === undefined) return { tick: undefined };
  const candidate = localMatch - offset;
  const checkedUntil = Math.min(candidate, from + SEARCH_STEP_MS);
  const change = findOffsetChange(cron.offsetAt, from - MAX_SHIFT_MS, checkedUntil);

  // The offset changes on the way to the candidate, which was therefore computed with the wrong one.
  if (change && change.at > from) return { noTickBefore: change.at };

  // The offset has just changed, and the job must run once for the period that was skipped or is being repeated.
  if (change && !runsContinuously(cron, change)) {
    if (from === change.at && skipsMatch(cron, change)) return { tick: change.at };
    // If the clocks went forward, this time is in the past.
    const secondPassEnd = change.at + change.oldOffset - change.newOffset;
    if (candidate < secondPassEnd) return { noTickBefore: secondPassEnd };
  }

  // A distant candidate may have another offset. That moves it by less than a day.
  return candidate > checkedUntil ? { noTickBefore: candidate - DAY_MS } : { tick: candidate };
}

/**
 * A job runs continuously if it is also due in the hour after the skipped or repeated period, and does not have fixed
 * times. A job that lists all 24 hours is an hourly job, so it also runs in the repeated hour.
 */
function runsContinuously({ fields, hasFixedTimes }: Cron, { at, oldOffset, newOffset }: OffsetChange): boolean {
  const isHourlyInRepeatedPeriod = newOffset < oldOffset && fields.hour.size === 24;
  if (hasFixedTimes && !isHourlyInRepeatedPeriod) return false;
  const localPeriodEnd = at + Math.max(oldOffset, newOffset);
  return hasMatch(fields, localPeriodEnd, localPeriodEnd + HOUR_MS);
}

/** Whether the clocks jump over a local time that matches. */
function skipsMatch({ fields }: Cron, { at, oldOffset, newOffset }: OffsetChange): boolean {
  return newOffset > oldOffset && hasMatch(fields, at + oldOffset, at + newOffset);
}

/** Whether a local time matches, from `localStart` up to but not including `localEnd`. */
function hasMatch(fields: CronFields, localStart: number, localEnd: number): boolean {
  return (findMatch(fields, localStart) ?? Infinity) < localEnd;
}

/** Derives the latest tick at or before `at` from {@link findNextTick}, so that the two always agree. */
function findLastTick(cron: Cron, at: number): number | undefined {
  let tick = findRecentTick(cron, at);
  if (tick === undefined) return undefined;
  // A binary search: the latest tick is always between `tick` and `end`.
  let end = at;
  while (end - tick >= SECOND_MS) {
    const middle: number = (tick + end) / 2;
    const later = findNextTick(cron, middle) ?? Infinity;
    if (later <= at) tick = later;
    else end = middle;
  }

  return tick;
}

/** Finds some tick at or before `at`, by looking further and further back. */
function findRecentTick(cron: Cron, at: number): number | undefined {
  for (let rangeMs = SECOND_MS; rangeMs <= 4 * MAX_SEARCH_MS; rangeMs *= 4) {
    const tick = findNextTick(cron, at - rangeMs) ?? Infinity;
    if (tick <= at) return tick;
  }

  return undefined;
}

/** Creates a schedule with a single tick. */
export function createOneTimeSchedule(instant: number): Schedule {
  return {
    lastDue: (time) => (instant <= time ? instant : undefined),
    nextDue: (after) => (instant > after ? instant : undefined),
  };
}
