import * as fc from 'fast-check';
import { LockKeyError, MAX_KEY_BYTES } from '../../../lib/core/index.js';
import { sortInLockOrder, toStoreKey } from '../../../lib/core/contract/key.js';
import { propertyRuns } from '../../support/rounds.js';

describe('keys', () => {
  test('rejects empty, overlong and non-string keys, control characters and lone surrogates', () => {
    const bad = [
      '',
      '\0',
      'a\n',
      '\x7F',
      '\x85',
      '\uD800',
      'a\uDC00',
      '\uDC00\uD800',
      'x'.repeat(513),
      '€'.repeat(171),
    ];
    for (const key of [...bad, 42, 1n, null, undefined, {}, ['a'], Symbol('k'), new String('k')]) {
      expect(() => toStoreKey('', key)).toThrow(LockKeyError);
      expect(() => toStoreKey('', key)).toThrow(/^A key must \S.{7,}/);
    }
  });

  test('the length limit counts bytes and includes the namespace', () => {
    expect(toStoreKey('', 'x'.repeat(512))).toHaveLength(512);
    expect(toStoreKey('n', 'x'.repeat(510))).toHaveLength(512);
    expect(() => toStoreKey('n', 'x'.repeat(511))).toThrow(LockKeyError);
    expect(toStoreKey('', `${'€'.repeat(170)}ab`)).toHaveLength(172);
  });

  test('different pairs of namespace and key never map to the same storeKey', async () => {
    const names = new Map<string, string>();
    const namespace = fc.constantFrom('', 'a', 'b', 'a.b', 'a-b');
    await fc.assert(
      fc.property(namespace, fc.string({ unit: 'binary', maxLength: 60 }), (space, key) => {
        let name: string;
        try {
          name = toStoreKey(space, key);
        } catch (error) {
          expect(error).toBeInstanceOf(LockKeyError);
          return;
        }
        expect(Buffer.byteLength(name)).toBeLessThanOrEqual(MAX_KEY_BYTES);
        if (space === '') return;
        const bytes = Buffer.from(name).toString('hex');
        expect(names.get(bytes) ?? JSON.stringify([space, key])).toBe(JSON.stringify([space, key]));
        names.set(bytes, JSON.stringify([space, key]));
      }),
      propertyRuns(10_000),
    );
  });

  test('the lock order does not depend on the input order or on duplicates', async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(fc.string({ unit: 'grapheme', minLength: 1 }), { minLength: 1 }), (keys) => {
        const order = sortInLockOrder(keys);
        expect(sortInLockOrder([...keys, ...keys].reverse())).toEqual(order);
        expect(order).toHaveLength(keys.length);
      }),
    );
  });
});
