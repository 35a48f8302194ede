import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { parseDuration } from '../../../lib/core/contract/duration.js';
import { Locker } from '../../../lib/core/index.js';
import { prepareSettings } from '../../../lib/core/prepared-calls.js';

const optionsError = (option: string, message: string): Error =>
  expect.objectContaining({ code: 'LOCK_OPTIONS', option, message }) as Error;

describe('the hint for a number that was probably meant as seconds', () => {
  const locker = new Locker(new MemoryBackend());
  const LEASE_RANGE = 'Option `lease` must be between 150ms and 1d';

  test('explains `lease: 30` and suggests a string with a unit', async () => {
    const message = `${LEASE_RANGE}, got 30. A number is in milliseconds, so 30 means 30 ms. For seconds, write '30s'.`;
    await expect(locker.acquire('k', { lease: 30 })).rejects.toEqual(optionsError('lease', message));
    expect(() => new Locker(new MemoryBackend(), { lease: 30 })).toThrow(optionsError('lease', message));
  });

  test.each([0.15, 0.5, 1, 30, 149.9])('suggests a value for `lease: %p` that is then accepted', (lease) => {
    expect(() => prepareSettings(locker, { lease })).toThrow(`For seconds, write '${lease}s'.`);
    expect(prepareSettings(locker, { lease: `${lease}s` }).leaseMs).toBeCloseTo(lease * 1_000);
  });

  test.each([
    ['too short', 0.1, { min: 150 }, 'at least 150ms'],
    ['too long', 30, { min: 150, max: 10_000 }, 'between 150ms and 10s'],
    ['unparsable', 1e-7, { min: 150 }, 'at least 150ms'],
  ])('explains the unit but suggests no value if the seconds would be %s', (_, value, bounds, range) => {
    const message = `Option \`timeout\` must be ${range}, got ${value}. A number is in milliseconds, so ${value} means ${value} ms.`;
    expect(() => parseDuration('timeout', value, bounds)).toThrow(optionsError('timeout', message));
  });

  test.each([
    ['zero', 0, '0'],
    ['a negative number', -30, '-30'],
    ['a number above the maximum', 86_400_001, '86400001'],
    ['a string with a unit', '30ms', '"30ms"'],
  ] as const)('is omitted for %s', (_, lease, shown) => {
    expect(() => prepareSettings(locker, { lease })).toThrow(optionsError('lease', `${LEASE_RANGE}, got ${shown}.`));
  });
});

describe('the error for a string that is not a duration', () => {
  test.each([
    ['5000\r', `needs a unit, got "5000\\r". Write '5000ms' or '5000s'.`],
    ['5\ts', `has a tab, got "5\\ts". Write '5 s'.`],
    ['5\u00a0s', `has the invisible character U+00A0, got "5\u00a0s". Write '5 s'.`],
    ['\u200b5s', `has the invisible character U+200B at its start, got "\u200b5s". Write '5s'.`],
    ['', `is empty. Write a number and a unit, such as '1.5s'.`],
    [' ', `is empty. Write a number and a unit, such as '1.5s'.`],
    ['1,5', `needs a unit, got "1,5". Write a number without a comma and a unit, such as '1.5s'.`],
    ['1,5s', `is not a valid duration, got "1,5s". Write a number without a comma and a unit, such as '1.5s'.`],
    ['-5', `needs a unit, got "-5". Write a number and a unit, such as '1.5s'.`],
    ['10', `needs a unit, got "10". Write '10ms' or '10s'.`],
  ])('explains %j', (text, problem) => {
    expect(() => parseDuration('wait', text)).toThrow(optionsError('wait', `Option \`wait\` ${problem}`));
  });

  test('suggests only values within the range', () => {
    const bounds = { min: 150, max: 86_400_000 };
    expect(() => parseDuration('lease', '10', bounds)).toThrow(`got "10". Write '10s'.`);
    expect(() => parseDuration('lease', '90000', bounds)).toThrow(`got "90000". Write '90000ms'.`);
  });
});

describe('a duration from an environment variable or a secret', () => {
  test.each([
    ['5s ', 5_000],
    [' 5 s', 5_000],
    ['5s\n', 5_000],
    ['\ufeff5s\r\n', 5_000],
    ['0', 0],
    ['0\n', 0],
    ['1m', 60_000],
    ['1MS', 1],
    ['1 MIN', 60_000],
  ])('%j means %i ms', (text, expected) => {
    expect(parseDuration('wait', text)).toBe(expected);
  });

  test.each(['1M', '1 M', '1.5M', '12M\n'])('%j is refused, because it can mean months', (text) => {
    expect(() => parseDuration('keep', text)).toThrow(
      `Option \`keep\` can mean minutes or months, got ${JSON.stringify(text)}. Write 'm' for minutes`,
    );
  });
});
