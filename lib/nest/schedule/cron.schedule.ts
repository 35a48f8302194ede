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
 */

import type { Schedule } from '../../core/recipes/once/schedule.js';
import { listsTimesOfDay, parseCronExpression } from './cron.expression.js';
import { type CronFields, DAY_MS, findMatch, HOUR_MS, MAX_SEARCH_MS, SECOND_MS } from './cron.fields.js';
import { type CronZone, findOffsetChange, type OffsetAt, type OffsetChange, parseZone } from './time-zone.js';

/** Longer than any daylight saving shift. */
const MAX_SHIFT_MS = 3 * HOUR_MS;
/** A period of this length contains at most one offset change. */
const SEARCH_STEP_MS = 2 * DAY_MS;

/** @throws LockOptionsError if the expression or the time zone is invalid */
export function createCronSchedule(expression: string, zone: CronZone): Schedule {
  return createFieldSchedule(expression, parseCronExpression(expression), parseZone(zone));
}

/** Creates the schedule of an expression that is already parsed. */
export function createFieldSchedule(expression: string, fields: CronFields, offsetAt: OffsetAt): Schedule {
  const hasFixedTimes = listsTimesOfDay(expression);
  const hasMatch = (localTime: number, lengthMs: number): boolean =>
    (findMatch(fields, localTime) ?? Infinity) < localTime + lengthMs;
  /**
   * A job runs continuously if it is also due in the hour after the skipped or repeated period, and does not have fixed
   * times. A job that lists all 24 hours is an hourly job, so it also runs in the repeated hour.
   */
  const isContinuous = ({ at, before, after }: OffsetChange): boolean =>
    (!hasFixedTimes || (after < before && fields.hour.size === 24)) && hasMatch(at + Math.max(before, after), HOUR_MS);

  const nextDue = (time: number): number | undefined => {
    for (let from = (Math.floor(time / SECOND_MS) + 1) * SECOND_MS; ;) {
      const offset = offsetAt(from);
      const match = findMatch(fields, from + offset);
      if (match === undefined) return undefined;
      // The next tick, unless the offset changes first.
      const tick = match - offset;
      const change = findOffsetChange(offsetAt, from - MAX_SHIFT_MS, Math.min(tick, from + SEARCH_STEP_MS));
      if (change && change.at > from) {
        from = change.at;
        continue;
      }
      if (change && !isContinuous(change)) {
        const { at, before, after } = change;
        if (from === at && after > before && hasMatch(at + before, after - before)) return at;
        const secondPassEnd = at + before - after;
        if (tick < secondPassEnd) {
          from = secondPassEnd;
          continue;
        }
      }
      if (tick <= from + SEARCH_STEP_MS) return tick;
      from = tick - DAY_MS;
    }
  };
  return { nextDue, lastDue: (at) => findLastTick(nextDue, at), offsetAt };
}

/** Derives the latest tick at or before `at` from `nextDue` by binary search, so that the two always agree. */
function findLastTick(nextDue: Schedule['nextDue'], at: number): number | undefined {
  let tick = Infinity;
  for (let rangeMs = SECOND_MS; tick > at; rangeMs *= 4) {
    if (rangeMs > 4 * MAX_SEARCH_MS) return undefined;
    tick = nextDue(at - rangeMs) ?? Infinity;
  }
  // There is no tick after `end` and up to `at`.
  for (let end = at; end - tick >= SECOND_MS;) {
    const middle = (tick + end) / 2;
    const later = nextDue(middle) ?? Infinity;
    if (later <= at) tick = later;
    else end = middle;
  }
  return tick;
}

/** Creates a schedule with a single tick. */
export function createOneTimeSchedule(instant: number): Schedule {
  return {
    lastDue: (time) => (instant <= time ? instant : undefined),
    nextDue: (after) => (instant > after ? instant : undefined),
  };
}
