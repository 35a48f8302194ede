// Compares our ticks with the times at which the timer of the `cron` package fires.
import { runInNewContext } from 'node:vm';
import { CronJob, CronTime } from 'cron';
import { Cron as Croner } from 'croner';
import * as fc from 'fast-check';
import type { Schedule } from '../../../lib/core/index.js';
import { getCronJobSchedule } from '../../../lib/nest/schedule/cron-job.js';
import { createCronSchedule } from '../../../lib/nest/schedule/cron.schedule.js';
import type { CronZone } from '../../../lib/nest/schedule/time-zone.js';
import { propertyRuns, SEED } from '../../support/rounds.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

/** Both daylight saving changes of 2026, in UTC. */
const CHANGES: Readonly<Record<string, readonly [string, string]>> = {
  'Europe/Berlin': ['03-29T01:00', '10-25T01:00'],
  'Europe/London': ['03-29T01:00', '10-25T01:00'],
  'America/New_York': ['03-08T07:00', '11-01T06:00'],
  'America/St_Johns': ['03-08T05:30', '11-01T04:30'],
  // These zones change at or next to midnight.
  'America/Havana': ['03-08T05:00', '11-01T05:00'],
  'America/Nuuk': ['03-29T01:00', '10-25T01:00'],
  'America/Santiago': ['04-05T03:00', '09-06T04:00'],
  'Australia/Sydney': ['04-04T16:00', '10-03T16:00'],
  // This zone shifts by 30 minutes.
  'Australia/Lord_Howe': ['04-04T15:00', '10-03T15:30'],
};
const ZONES: readonly CronZone[] = [
  ...[...Object.keys(CHANGES), 'UTC', 'Asia/Kathmandu', 'Pacific/Kiritimati', 'Etc/GMT+3'].map((timeZone) => ({
    timeZone,
  })),
  ...['UTC+3', 'utc-5:30', 'UTC-0:30', 'local'].map((timeZone) => ({ timeZone })),
  { utcOffset: 345 },
  { utcOffset: -30 },
  {},
];
const toInstant = (time: string): number => Date.parse(`2026-${time}Z`);

const realNow = Date.now;
let now = 0;
beforeEach(() => {
  // `cron` reads the clock, also to resolve a local time that occurs twice. A mock would record millions of calls.
  now = toInstant('01-01T00:00');
  Date.now = () => now;
});
afterEach(() => {
  Date.now = realNow;
});

function createCronJob(cronTime: string, zone: CronZone): CronJob {
  return CronJob.from({ cronTime, onTick: () => undefined, ...(zone as object) });
}

/** Returns when a timer that is set at `time` fires. */
function getNextFiring(cronJob: CronJob, time: number): number {
  now = time + 1;
  return cronJob.nextDate().toMillis();
}

/** Like `fc.assert()`, but fails if `cron` loops forever, which Jest's timeout cannot interrupt. */
function assertWithTimeout<T>(property: fc.Property<T>, parameters: fc.Parameters<T>): Promise<void> {
  // fast-check runs a synchronous property before it returns its Promise, so the timeout covers all runs.
  return runInNewContext(
    'check()',
    { check: () => fc.assert(property, parameters) },
    { timeout: 30_000 },
  ) as Promise<void>;
}

function listUpTo(end: number, from: number, getNext: (time: number) => number | undefined): number[] {
  const times: number[] = [];
  for (let time = getNext(from); time !== undefined && time <= end; time = getNext(time)) {
    if (time <= (times.at(-1) ?? from)) throw new Error(`The next time after ${times.at(-1)} is ${time}.`);
    times.push(time);
  }
  return times;
}

/** The schedule of the mounted job, and the one that is used if the job is not mounted. */
const getSchedules = (cronJob: CronJob, expression: string, zone: CronZone): Schedule[] => [
  getCronJobSchedule(cronJob),
  createCronSchedule(expression, zone),
];

function field(min: number, max: number, names: readonly string[] = []): fc.Arbitrary<string> {
  const value = fc.integer({ min, max });
  const range = fc.tuple(value, value).map((bounds) => bounds.sort((a, b) => a - b).join('-'));
  const step = fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 2 * max }));
  const part = fc.oneof(
    value.map(String),
    range,
    fc.tuple(fc.oneof(fc.constant('*'), value, range), step).map((parts) => parts.join('/')),
    ...(names.length > 0 ? [fc.constantFrom(...names)] : []),
  );
  return fc.oneof(
    fc.constant('*'),
    part,
    fc.array(part, { minLength: 2, maxLength: 3 }).map((parts) => parts.join(',')),
  );
}

describe('the ticks of a cron expression', () => {
  const expressions = fc
    .tuple(
      fc.option(field(0, 59), { nil: '', freq: 2 }),
      field(0, 59),
      field(0, 23),
      field(1, 31),
      field(1, 12, ['jan', 'FEB', 'mar-Oct', 'dec']),
      field(0, 7, ['sun', 'MON-fri', 'sat', 'tue/2']),
    )
    .map((fields) => fields.join(' ').trim())
    .filter((expression) => !/ 3[01]\S* (?:2|4|6|9|11|FEB)\S* \S+$/.test(expression));

  it.each(ZONES)('are the times at which `cron` fires, away from daylight saving changes, in %j', async (zone) => {
    // The clock skips the only tick of that day.
    const examples: [string, number][] = zone.timeZone === 'Australia/Sydney' ? [['30 2 4 10 *', 0]] : [];
    await assertWithTimeout(
      fc.property(expressions, fc.integer({ min: 0, max: 365 * DAY }), (expression, offset) => {
        const cronJob = createCronJob(expression, zone);
        const declared = createCronSchedule(expression, zone);
        const getOffset = (time: number) => declared.offsetAt!(time);
        const isAwayFromChange = (time: number) => getOffset(time - 4 * HOUR) === getOffset(time + 4 * HOUR);
        let time = toInstant('01-01T00:00') + offset;
        for (let count = 0; count < 3; count++) {
          // The `cron` of `@nestjs/schedule` 4 can miss a tick in a change. It then fires much later, or never returns.
          if (IS_NESTJS_10) fc.pre(isAwayFromChange(declared.nextDue(time + 1) ?? time));
          const firing = getNextFiring(cronJob, time);
          fc.pre(isAwayFromChange(time) && isAwayFromChange(firing));
          // Reading the mounted schedule also asks `cron` for its next firing.
          for (const { nextDue, lastDue } of [getCronJobSchedule(cronJob), declared]) {
            expect(nextDue(time + 1)).toBe(firing);
            expect(lastDue(firing)).toBe(firing);
            if (count > 0) expect(lastDue(firing - 1)).toBe(time);
          }
          time = firing;
        }
      }),
      { ...propertyRuns(50), seed: SEED + ZONES.indexOf(zone), examples },
    );
  });

  it('exist for exactly the expressions that `cron` accepts', async () => {
    const token = fc.constantFrom(
      '*',
      '*',
      '0',
      '1',
      '7',
      '12',
      '31',
      '60',
      '-',
      '/',
      ',',
      'mon',
      'jan',
      'x',
      'L',
      '?',
    );
    const anyField = fc.array(token, { minLength: 1, maxLength: 4 }).map((tokens) => tokens.join(''));
    const isAccepted = (parse: () => unknown): boolean => {
      try {
        parse();
        return true;
      } catch {
        return false;
      }
    };
    await fc.assert(
      fc.property(anyField, fc.integer({ min: 4, max: 7 }), fc.nat(5), (text, length, position) => {
        const expression = Array.from({ length }, (_, index) => (index === position ? text : '*')).join(' ');
        expect(isAccepted(() => createCronSchedule(expression, { timeZone: 'UTC' }))).toBe(
          isAccepted(() => new CronTime(expression, 'UTC')),
        );
      }),
      propertyRuns(2_000),
    );
  });

  const nightExpressions = fc
    .tuple(
      fc.constantFrom('0', '30', '45', '0,30', '10,50', '*/20', '*/30', '15/30'),
      fc.oneof(fc.constantFrom('*', '*/2', '1/2', '*/3', '0-23', '23', '22,23', '0,23'), field(0, 4)),
    )
    .map(([minute, hour]) => `${minute} ${hour} * * *`);
  const changes = Object.entries(CHANGES).flatMap(([timeZone, times]) =>
    times.map((time) => [timeZone, time] as const),
  );

  it.each(changes)(
    'agree with `cron` and with release 3d77914 across the change in %s on %s',
    async (timeZone, time) => {
      const change = toInstant(time);
      const [from, end] = [change - 4 * HOUR, change + 4 * HOUR];
      await fc.assert(
        fc.property(nightExpressions, (expression) => {
          const cronJob = createCronJob(expression, { timeZone });
          const [mounted, declared] = getSchedules(cronJob, expression, { timeZone }) as [Schedule, Schedule];
          const shift = mounted.offsetAt!(change) - mounted.offsetAt!(change - 1_000);
          expect(shift).not.toBe(0);
          const firings = listUpTo(end, from, (at) => getNextFiring(cronJob, at));
          const ticks = listUpTo(end, from, declared.nextDue);
          expect(listUpTo(end, from, mounted.nextDue)).toEqual(ticks);
          const isInChange = (at: number): boolean => at >= change - HOUR && at <= change + HOUR;

          // More than an hour from the change, ticks and firings are the same.
          expect(ticks.filter((at) => !isInChange(at))).toEqual(firings.filter((at) => !isInChange(at)));
          // The job is never due unless `cron` fires, which it may do late for a skipped time.
          const isFired = (tick: number): boolean =>
            firings.some((at) => at === tick || (tick === change && at > tick && at < tick + shift));
          // The `cron` of `@nestjs/schedule` 4 can miss a time that occurs twice, and misses a skipped one before midnight.
          const isRepeated = (tick: number): boolean => tick >= change + shift && tick < change - shift;
          const isLastSkipped = (tick: number): boolean => timeZone === 'America/Nuuk' && shift > 0 && tick === change;
          const mayBeMissed = (tick: number): boolean => IS_NESTJS_10 && (isRepeated(tick) || isLastSkipped(tick));
          expect(ticks.filter((tick) => !isFired(tick) && !mayBeMissed(tick))).toEqual([]);
          // An extra firing is never the only one: the job also has a tick within 90 minutes of it.
          expect(firings.filter((at) => !ticks.some((tick) => Math.abs(tick - at) <= 1.5 * HOUR))).toEqual([]);
          // A job with one time of day has one tick, even if `cron` fires twice.
          const isDue = firings.length > 0 || (IS_NESTJS_10 && ticks.some(isLastSkipped));
          if (/^\d+ \d+ /.test(expression)) expect(ticks).toHaveLength(isDue ? 1 : 0);
          // Release 3d77914 computed its ticks like this. Those at which `cron` fires keep their timestamps.
          const croner = new Croner(expression, {
            timezone: timeZone,
            fixedTimeRule: 'no-wildcard',
            sloppyRanges: true,
            paused: true,
          });
          const releasedTicks = listUpTo(end, from, (at) => croner.nextRun(new Date(at))?.getTime());
          expect(releasedTicks.filter((tick) => firings.includes(tick) && !ticks.includes(tick))).toEqual([]);
        }),
        {
          ...propertyRuns(50), // The seed is the same in every run, because the assertions describe only the known quirks of `cron`.
          seed: changes.findIndex(([zone, at]) => zone === timeZone && at === time),
        },
      );
    },
  );
});
