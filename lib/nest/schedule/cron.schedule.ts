import { Cron, type CronOptions } from 'croner';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { Schedule } from '../../core/recipes/once/schedule.js';

/** Names that the timers of `@Cron` know, and this parser does not. */
const NICKNAMES: Readonly<Record<string, string>> = {
  '@minutely': '0 * * * * *',
  '@secondly': '* * * * * *',
  '@weekdays': '0 0 0 * * 1-5',
  '@weekends': '0 0 0 * * 0,6',
};

/** All days of a month or of a week. Where the one has a star, the other one alone decides: so they are written as a star. */
const EVERY_DAY = /^(.*) (?:\*\/1|1-31)( \S+ \S+)$/;
const EVERY_WEEKDAY = /^(.*) (?:\*\/1|0-6|0-7|1-7)$/;

export interface CronZone {
  readonly timeZone?: string | undefined;
  /** In minutes. */
  readonly utcOffset?: number | undefined;
}

/**
 * The instants of a cron expression. When the clocks change, what has a fixed hour comes once, and what comes every hour goes on by
 * elapsed time.
 *
 * @throws LockOptionsError for an expression that cannot be read
 */
export function createCronSchedule(expression: string, { timeZone, utcOffset }: CronZone): Schedule {
  const pattern = expression.trim().toLowerCase();
  const cron = parse(
    NICKNAMES[pattern] ?? pattern.replaceAll(/\s+/g, ' ').replace(EVERY_DAY, '$1 *$2').replace(EVERY_WEEKDAY, '$1 *'),
    {
      ...(timeZone === undefined ? {} : { timezone: timeZone }),
      ...(utcOffset === undefined ? {} : { utcOffset }),
      fixedTimeRule: 'no-wildcard',
      sloppyRanges: true,
      paused: true,
    },
  );
  return {
    // What it is given does not count itself.
    lastDue: (at) => cron.previousRuns(1, new Date(at + 1))[0]?.getTime(),
    nextDue: (after) => cron.nextRun(new Date(after))?.getTime(),
  };
}

function parse(pattern: string, options: CronOptions): Cron {
  try {
    return new Cron(pattern, options);
  } catch (cause) {
    throw new LockOptionsError('once', `cannot read the schedule ${JSON.stringify(pattern)}.`, { cause });
  }
}
