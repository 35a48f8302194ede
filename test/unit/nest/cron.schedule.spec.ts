import { jest } from '@jest/globals';
import { CronTime } from 'cron';
import { currentTick, LockOptionsError } from '../../../lib/core/index.js';
import { createCronSchedule } from '../../../lib/nest/schedule/cron.schedule.js';
import { Fixture } from '../../support/core/fixture.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

const HOUR = 3_600_000;
const utc = (text: string): number => Date.parse(`${text}Z`);
const formatTime = (instant: number): string => new Date(instant).toISOString().slice(5, 16);

/** Yields the times at which a `@Cron` timer that starts at `startedAt` fires. */
function* cronFireTimes(expression: string, timeZone: string, startedAt: number): Generator<number> {
  const time = new CronTime(expression, timeZone);
  for (let at = startedAt; ; yield at) at = time.getNextDateFrom(new Date(at), timeZone).toMillis();
}

describe('createCronSchedule', () => {
  afterEach(() => jest.restoreAllMocks());

  test.each([
    '@hourly',
    '@daily',
    '@weekly',
    '@monthly',
    '@yearly',
    '@minutely',
    '@secondly',
    '@weekdays',
    '@weekends',
  ])('supports the preset %s', (name) => {
    const from = utc('2026-05-05T05:05:05');
    expect(createCronSchedule(name, { timeZone: 'UTC' }).nextDue(from)).toBe(
      cronFireTimes(name, 'UTC', from).next().value,
    );
  });

  test('supports a UTC offset', () => {
    const { nextDue } = createCronSchedule('0 3 * * *', { utcOffset: 120 });
    expect(nextDue(utc('2026-05-05T00:00'))).toBe(utc('2026-05-05T01:00'));
  });

  test('rejects an invalid expression', () => {
    expect(() => createCronSchedule('61 * * * *', {})).toThrow(LockOptionsError);
  });

  const AUTUMN = '2026-10-25T';
  const SPRING = '2027-03-28T';
  // The expected times are in UTC. At 01:00 UTC, Berlin's clocks go back from 3:00 to 2:00 in autumn, and forward from
  // 2:00 to 3:00 in spring.
  test.each([
    ['0 3 * * *', AUTUMN, ['02:00']],
    ['30 2 * * *', AUTUMN, ['00:30']],
    // The `cron` of `@nestjs/schedule` 4 does not fire in the repeated hour.
    ['0 * * * *', AUTUMN, ['23:00', '00:00', ...(IS_NESTJS_10 ? [] : ['01:00']), '02:00', '03:00']],
    ['0 3 * * *', SPRING, ['01:00']],
    ['30 2 * * *', SPRING, ['01:00']],
    ['0 * * * *', SPRING, ['23:00', '00:00', '01:00', '02:00', '03:00']],
  ])(
    'runs each tick of %s once in Berlin on %s, regardless of when a process started',
    async (expression, day, expected) => {
      const from = utc(`${day}00:00`) - 90 * 60_000;
      const fixture = new Fixture();
      fixture.clock.jumpWall(from - fixture.clock.wall());
      const schedule = createCronSchedule(expression, { timeZone: 'Europe/Berlin' });
      // The processes start before the change, during the repeated or skipped hour, and after it.
      const runs: number[] = [];
      const work = (): number => runs.push(currentTick().getTime());
      const processes = [0, 1.75, 2.25, 2.75, 3.5].map((hours) => {
        const fireTimes = cronFireTimes(expression, 'Europe/Berlin', from + hours * HOUR);
        const job = fixture.createLocker().job('settle', schedule);
        return { startsAt: from + hours * HOUR, job, fireTimes, next: fireTimes.next().value as number };
      });
      for (let at = from; at < from + 5 * HOUR; at += 5 * 60_000) {
        const due = processes.filter((instance) => instance.next <= at);
        const pending = due.map((instance) => {
          instance.next = instance.fireTimes.next().value as number;
          return instance.job.ring(work);
        });
        for (const { startsAt, job } of processes) if (startsAt === at) pending.push(job.catchUp(0, work));
        await fixture.clock.advance(5 * 60_000);
        await Promise.all(pending);
      }
      expect(runs.map((at) => formatTime(at).slice(6))).toEqual(expected);
    },
  );
});
