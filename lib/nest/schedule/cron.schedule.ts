import { Cron, type CronOptions } from 'croner';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { Schedule } from '../../core/recipes/once/schedule.js';

/** Aliases that `@Cron` accepts and croner does not. */
const ALIASES: Readonly<Record<string, string>> = {
  '@minutely': '0 * * * * *',
  '@secondly': '* * * * * *',
  '@weekdays': '0 0 0 * * 1-5',
  '@weekends': '0 0 0 * * 0,6',
};

/**
 * Match a day-of-month or day-of-week field that covers every day. Such a field is rewritten as `*`, because only then
 * does croner let the other day field decide alone.
 */
const EVERY_DAY = /^(.*) (?:\*\/1|1-31)( \S+ \S+)$/;
const EVERY_WEEKDAY = /^(.*) (?:\*\/1|0-6|0-7|1-7)$/;

export interface CronZone {
  readonly timeZone?: string | undefined;
  /** In minutes. */
  readonly utcOffset?: number | undefined;
}

/**
 * Creates the schedule for a cron expression. At a daylight saving change, an expression with a fixed hour fires once,
 * and an hourly expression continues by elapsed time.
 *
 * @throws LockOptionsError if the expression is invalid
 */
export function createCronSchedule(expression: string, { timeZone, utcOffset }: CronZone): Schedule {
  const pattern = expression.trim().toLowerCase();
  const cron = parseCron(
    ALIASES[pattern] ?? pattern.replaceAll(/\s+/g, ' ').replace(EVERY_DAY, '$1 *$2').replace(EVERY_WEEKDAY, '$1 *'),
    {
      ...(timeZone === undefined ? {} : { timezone: timeZone }),
      ...(utcOffset === undefined ? {} : { utcOffset }),
      fixedTimeRule: 'no-wildcard',
      sloppyRanges: true,
      paused: true,
    },
  );
  return {
    // `previousRuns` excludes the given time, so add 1 ms to include it.
    lastDue: (at) => cron.previousRuns(1, new Date(at + 1))[0]?.getTime(),
    nextDue: (after) => cron.nextRun(new Date(after))?.getTime(),
  };
}

function parseCron(pattern: string, options: CronOptions): Cron {
  try {
    return new Cron(pattern, options);
  } catch (cause) {
    throw new LockOptionsError(
      'once',
      `cannot parse the cron expression ${JSON.stringify(pattern)}. Check the arguments of @Cron.`,
      { cause },
    );
  }
}
