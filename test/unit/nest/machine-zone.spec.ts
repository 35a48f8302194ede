import { jest } from '@jest/globals';
import { parseCronExpression } from '../../../lib/nest/schedule/cron.expression.js';
import { createCronSchedule, createFieldSchedule } from '../../../lib/nest/schedule/cron.schedule.js';
import { parseZone } from '../../../lib/nest/schedule/time-zone.js';

const HOUR = 3_600_000;

function describeZone(expression: string, timeZone: string) {
  return createFieldSchedule(expression, parseCronExpression(expression), parseZone({ timeZone }), true).machineZone;
}

it.each<[string, string, string, boolean]>([
  ['0 3 * * *', 'Europe/Berlin', 'Europe/Paris', true],
  ['30 2 * * *', 'America/New_York', 'America/Toronto', true],
  ['0 3 * * *', 'Europe/Berlin', 'Asia/Tokyo', false],
  // These zones change their offsets on the same days, but an hour apart.
  ['30 1 * * *', 'America/New_York', 'America/Havana', false],
  ['0 3 * * *', 'Europe/London', 'Africa/Abidjan', false],
  ['0 3 15 1 *', 'Europe/London', 'Africa/Abidjan', true],
  ['0 * * * *', 'Europe/Berlin', 'America/New_York', true],
  ['0 * * * *', 'Europe/Berlin', 'Asia/Kathmandu', false],
  ['0 */2 * * *', 'UTC', 'Africa/Johannesburg', true],
  ['0 */2 * * *', 'UTC', 'Europe/Athens', false],
  ['0,5,30 * * * *', 'UTC', 'Asia/Kathmandu', false],
  ['* 0-2,4-23 * * *', 'UTC', 'Africa/Lagos', false],
  ['* * * * 1-5', 'UTC', 'Africa/Lagos', false],
  ['0 3 * * *', 'Pacific/Honolulu', 'Pacific/Kiritimati', true],
  ['0 3 * * 1', 'Pacific/Honolulu', 'Pacific/Kiritimati', false],
])('%s has the same ticks in %s and %s: %s', (expression, own, other, expected) => {
  expect(describeZone(expression, own)?.hasSameTicksIn(other, [])).toBe(expected);
});

it.each<[string, number[], boolean]>([
  ['0 3 * * *', [HOUR, 2 * HOUR], true],
  ['0 3 * * *', [HOUR, HOUR], false],
  ['0 * * * *', [HOUR, HOUR], true],
  ['0 3 * * *', [], false],
])('compares %s in Berlin with an unknown zone by its offsets %j', (expression, offsets, expected) => {
  expect(describeZone(expression, 'Europe/Berlin')?.hasSameTicksIn('Europe/Atlantis', offsets)).toBe(expected);
});

it.each([
  ['Europe/Berlin', HOUR],
  ['Europe/Atlantis', 2 * HOUR],
])('takes the offset of %s in January as %i ms', (name, expected) => {
  expect(describeZone('0 3 * * *', 'UTC')?.getOffsetIn(name, [HOUR, 2 * HOUR], Date.UTC(2030, 0))).toBe(expected);
});

it.each<[string, object, boolean]>([
  ['0 3 * * *', {}, true],
  ['0 3 * * *', { timeZone: 'local' }, true],
  ['0 3 * * *', { timeZone: 'UTC' }, false],
  ['0 3 * * *', { utcOffset: 0 }, false],
  ['* * * * *', {}, false],
  ['*/5 * * * *', {}, false],
])("%s with %j depends on the machine's zone: %s", (expression, zone, expected) => {
  expect(createCronSchedule(expression, zone).machineZone !== undefined).toBe(expected);
});

describe('many jobs', () => {
  afterEach(() => void jest.restoreAllMocks());

  it.each<[string, (job: number) => string, string]>([
    ['one expression', () => '7 * * * *', 'America/Chicago'],
    ['their own times in a zone with the same offsets', (job) => `${job} 4 * * *`, 'Europe/Rome'],
  ])('with %s compare a year of ticks only once', (_, getExpression, other) => {
    const compare = (job: number) => describeZone(getExpression(job), 'Europe/Berlin')?.hasSameTicksIn(other, []);
    expect(compare(0)).toBe(true);

    const readOffset = jest.spyOn(Intl.DateTimeFormat.prototype, 'formatToParts');
    for (let job = 1; job <= 10; job++) expect(compare(job)).toBe(true);
    expect(readOffset.mock.calls.length).toBeLessThan(100);
  });
});
