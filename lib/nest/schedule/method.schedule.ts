import { LockOptionsError } from '../../core/contract/errors.js';
import { every, type Schedule } from '../../core/recipes/once/schedule.js';
import { type CronZone, createCronSchedule } from './cron.schedule.js';

/** Metadata keys of `@nestjs/schedule`. They are copied because the package may not be installed. */
const CRON = 'SCHEDULE_CRON_OPTIONS';
const INTERVAL = 'SCHEDULE_INTERVAL_OPTIONS';

/** The ScheduleModule options that enable or disable each kind of timer. */
export type TimerKind = 'cronJobs' | 'intervals';

interface MethodSchedule {
  readonly kind: TimerKind;
  readonly schedule: Schedule;
  /** Whether `@Cron` has `disabled: true`, so that its timer does not start automatically. */
  readonly isDisabled: boolean;
}

interface CronOptions extends CronZone {
  /** A cron expression, or a single point in time as a `Date` or a Luxon `DateTime`. */
  readonly cronTime: string | { valueOf(): unknown };
  readonly disabled?: boolean | undefined;
}

/**
 * Returns the schedule of a method, or `undefined` if it has neither `@Cron` nor `@Interval`.
 *
 * @throws LockOptionsError if the cron expression is invalid
 */
export function getMethodSchedule(method: object): MethodSchedule | undefined {
  const interval = Reflect.getMetadata(INTERVAL, method) as { readonly timeout: number } | undefined;
  if (interval) return { kind: 'intervals', schedule: every(interval.timeout), isDisabled: false };
  const cron = Reflect.getMetadata(CRON, method) as CronOptions | undefined;
  if (!cron) return undefined;
  const { cronTime, disabled = false } = cron;
  const schedule =
    typeof cronTime === 'string'
      ? createCronSchedule(cronTime, cron)
      : createOneTimeSchedule(Number(cronTime.valueOf()));
  return { kind: 'cronJobs', schedule, isDisabled: disabled };
}

function createOneTimeSchedule(instant: number): Schedule {
  return {
    lastDue: (time) => (instant <= time ? instant : undefined),
    nextDue: (after) => (instant > after ? instant : undefined),
  };
}

/**
 * How many upcoming runs to sample. A cron schedule repeats daily, and its day fields can only make the intervals
 * longer.
 */
const SAMPLED_RUNS = 100;

/**
 * Returns the shortest interval between two runs of a method, in ms, or `undefined` if the method has no recurring
 * schedule.
 */
export function getShortestInterval(method: object): number | undefined {
  try {
    return findShortestInterval(getMethodSchedule(method)?.schedule);
  } catch (error) {
    // If the expression is invalid for `@nestjs/schedule` too, that package reports it.
    if (error instanceof LockOptionsError) return undefined;
    throw error;
  }
}

function findShortestInterval(schedule: Schedule | undefined): number | undefined {
  let shortest: number | undefined;
  let previous = schedule?.nextDue(Date.now());
  for (let i = 0; i < SAMPLED_RUNS && previous !== undefined; i++) {
    const next = schedule?.nextDue(previous);
    if (next !== undefined) shortest = Math.min(shortest ?? Infinity, next - previous);
    previous = next;
  }
  return shortest;
}
