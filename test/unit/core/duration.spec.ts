import { MemoryBackend } from '../../../lib/backends/memory/index.js';
import { Locker, parseDuration } from '../../../lib/core/index.js';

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
    expect(() => locker.prepare({ lease })).toThrow(`For seconds, write '${lease}s'.`);
    expect(locker.prepare({ lease: `${lease}s` }).leaseMs).toBeCloseTo(lease * 1_000);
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
    expect(() => locker.prepare({ lease })).toThrow(optionsError('lease', `${LEASE_RANGE}, got ${shown}.`));
  });
});
