import { LockKeyError, LockUsageError } from '../../../lib/core/index.js';
import { parseFencingToken } from '../../../lib/fencing/index.js';

const HOUR_US = 3_600_000_000n;

describe('parseFencingToken', () => {
  const plain = { storeKey: 'shop:order:42', backend: 'redis', token: '1767225600000000' };
  const parsed = { ...plain, token: 1767225600000000n };

  it.each([
    ['with a decimal string', plain],
    ['as JSON', JSON.stringify(plain)],
    ['with a bigint', { ...plain, token: 1767225600000000n }],
    ['with a safe integer', { ...plain, token: 1767225600000000 }],
    ['with extra fields', { ...plain, key: 'order:42', state: 'held' }],
  ])('parses a token %s', (_description, value) => {
    expect(parseFencingToken(value)).toEqual(parsed);
  });

  it.each([undefined, null, 7, true, '', 'no json', '[]', '"text"', [], {}, () => plain])('rejects %p', (value) => {
    expect(() => parseFencingToken(value)).toThrow(expect.objectContaining({ code: expect.stringMatching(/^LOCK_/) }));
  });

  it.each([
    '0',
    '-1',
    '1.5',
    '1e3',
    '0x10',
    ' 1',
    '',
    '9223372036854775808',
    '99999999999999999999',
    0,
    -1,
    1.5,
    NaN,
    2 ** 53,
  ])('rejects the token %p', (token) => {
    expect(() => parseFencingToken({ ...plain, backend: 'zookeeper', token })).toThrow(LockUsageError);
  });

  it('rejects a token more than an hour in the future, which would lock out later holders', () => {
    const now = BigInt(Date.now()) * 1000n;
    const parse = (token: bigint, backend = 'redis'): unknown => parseFencingToken({ ...plain, backend, token });
    expect(parse(now + HOUR_US - 60_000_000n)).toBeDefined();
    expect(() => parse(now + HOUR_US + 60_000_000n)).toThrow(/in the future/);
    expect(() => parse(2n ** 63n - 1n)).toThrow(LockUsageError);
    // ZooKeeper tokens are transaction IDs, so they are not compared with the clock.
    expect(parse(2n ** 63n - 1n, 'zookeeper')).toBeDefined();
    expect(() => parse(2n ** 63n, 'zookeeper')).toThrow(LockUsageError);
  });

  it.each(['', 'a\nb', 'x'.repeat(513), '\ud800', 7, undefined, null, {}])('rejects the key %p', (storeKey) => {
    expect(() => parseFencingToken({ ...plain, storeKey })).toThrow(LockKeyError);
  });

  it.each(['', 'Redis', 'a b', "redis'--", 'x'.repeat(33), 7, undefined, null])(
    'rejects the backend kind %p',
    (backend) => {
      expect(() => parseFencingToken({ ...plain, backend })).toThrow(LockUsageError);
    },
  );
});
