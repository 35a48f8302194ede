import { LockOptionsError } from '../../core/contract/errors.js';
import { every, type Schedule } from '../../core/recipes/once/schedule.js';
import { type CronZone, createCronSchedule } from './cron.schedule.js';

/** Metadata of `@nestjs/schedule`, by its name: the package may not be installed. */
const CRON = 'SCHEDULE_CRON_OPTIONS';
const INTERVAL = 'SCHEDULE_INTERVAL_OPTIONS';

/** What the module of that package calls the timers that can be left out. */
export type TimerKind = 'cronJobs' | 'intervals';

interface MethodSchedule {
  readonly kind: TimerKind;
  readonly schedule: Schedule;
  /** Its timer is not started by itself. */
  readonly isDisabled: boolean;
}

interface CronOptions extends CronZone {
  /** An expression, or one instant: a `Date`, or what Luxon has for it. */
  readonly cronTime: string | { valueOf(): unknown };
  readonly disabled?: boolean | undefined;
}

/**
 * When the timers of a method ring; `undefined` where it has neither `@Cron` nor `@Interval`.
 *
 * @throws LockOptionsError for an expression that cannot be read
 */
export function getMethodSchedule(method: object): MethodSchedule | undefined {
  const interval = Reflect.getMetadata(INTERVAL, method) as { readonly timeout: number } | undefined;
  if (interval) return { kind: 'intervals', schedule: every(interval.timeout), isDisabled: false };
  const cron = Reflect.getMetadata(CRON, method) as CronOptions | undefined;
  if (!cron) return undefined;
  const { cronTime, disabled = false } = cron;
  const schedule = typeof cronTime === 'string' ? createCronSchedule(cronTime, cron) : at(Number(cronTime.valueOf()));
  return { kind: 'cronJobs', schedule, isDisabled: disabled };
}

/** Only once. */
function at(instant: number): Schedule {
  return {
    lastDue: (time) => (instant <= time ? instant : undefined),
    nextDue: (after) => (instant > after ? instant : undefined),
  };
}

/** So many are looked at: a schedule repeats itself each day, and days make its pauses only longer. */
const RUNS = 100;

/** The shortest pause between two runs of a scheduled method, in ms; `undefined` where it has none. */
export function getShortestInterval(method: object): number | undefined {
  try {
    return pauseOf(getMethodSchedule(method)?.schedule);
  } catch (error) {
    // What its own timers cannot read either, they tell.
    if (error instanceof LockOptionsError) return undefined;
    throw error;
  }
}

function pauseOf(schedule: Schedule | undefined): number | undefined {
  let shortest: number | undefined;
  let before = schedule?.nextDue(Date.now());
  for (let i = 0; i < RUNS && before !== undefined; i++) {
    const next = schedule?.nextDue(before);
    if (next !== undefined) shortest = Math.min(shortest ?? Infinity, next - before);
    before = next;
  }
  return shortest;
}
