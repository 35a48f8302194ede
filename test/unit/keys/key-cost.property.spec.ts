import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { sortInLockOrder, toStoreKey } from '../../../lib/core/contract/key.js';
import { warnAboutMissingValues } from '../../../lib/core/diagnostics/missing-value.js';
import { compileKey, validateKeyFunctionResult } from '../../../lib/keys/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { propertyRuns } from '../../support/rounds.js';

// Random text can look like a missing value or a placeholder.
allowWarnings(/^NESTJS_LOCKED_KEY .* (a value is probably missing|looks like a template)/);

interface Order {
  readonly id: string;
  readonly items: readonly unknown[];
}

const decorated = { target: {}, property: 'pay', method: () => undefined, lockKeyPositions: new Map() };
const template = compileKey('order:<0.id>', decorated);

/** The ways from the body of a request to its keys. */
const KEY_SOURCES: Record<string, (order: Order) => string | readonly string[]> = {
  template: (order) => template.resolve([order]),
  'key function': (order) => validateKeyFunctionResult(`order:${order.id}`, [order]),
  'key function with a key for each item': (order) =>
    validateKeyFunctionResult(
      order.items.map((item) => `item:${typeof item === 'string' ? item : 'null'}`),
      [order],
    ),
  LockService: (order) => {
    warnAboutMissingValues(`order:${order.id}`);
    return `order:${order.id}`;
  },
};

/**
 * Builds or refuses the keys of `order`, and counts the operations: one for each property that is read from the
 * arguments, and one for each call of a regular expression and each character that the call advances.
 */
function countOperations(source: string, order: Order): { operations: number; isRefused: boolean } {
  let operations = 0;
  const proxies = new WeakMap<object, object>();
  const observe = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    const get = (target: object, name: string | symbol): unknown => (operations++, observe(Reflect.get(target, name)));
    if (!proxies.has(value)) proxies.set(value, new Proxy(value, { get }));
    return proxies.get(value);
  };
  const { exec } = RegExp.prototype;
  // `test`, `search`, `replace` and `matchAll` all call `exec`.
  RegExp.prototype.exec = function (this: RegExp, text: string) {
    const from = this.global ? this.lastIndex : 0;
    const match = exec.call(this, text);
    operations += 1 + (match ? match.index + match[0].length : text.length) - from;
    return match;
  };
  try {
    const keys = [KEY_SOURCES[source]!(observe(order) as Order)].flat();
    for (const key of keys) toStoreKey('', key);
    sortInLockOrder(keys);
    return { operations, isRefused: false };
  } catch (error) {
    if (!(error instanceof LockKeyError)) throw error;
    return { operations, isRefused: true };
  } finally {
    RegExp.prototype.exec = exec;
  }
}

/** Repeats a random piece, because a superlinear cost only shows in a large input. */
const repeat = <T>(piece: fc.Arbitrary<T>, max: number): fc.Arbitrary<T[]> =>
  fc
    .tuple(fc.array(piece, { minLength: 1, maxLength: 3 }), fc.integer({ min: 0, max }))
    .map(([pieces, count]) => Array.from({ length: count }, () => structuredClone(pieces)).flat());
const word = fc.oneof(
  fc.constantFrom('null:', 'undefined:', 'NaN:', ':', '%', '[object ', 'é', 'null'),
  fc.string({ maxLength: 3 }),
);
const item = fc.oneof(word, fc.integer(), fc.jsonValue({ maxDepth: 2 }));
const orders = fc.record({
  id: fc.oneof(repeat(word, 30), repeat(word, 1_000)).map((words) => words.join('')),
  // The search through the arguments finds a nested word last.
  items: fc.tuple(repeat(item, 300), word).map(([items, last]) => [...items, [[last]]]),
});

describe('the cost of building or refusing a key', () => {
  const OPERATIONS_PER_CHARACTER = 20;
  const expectLinearCost = (source: string, order: Order): void => {
    const size = JSON.stringify(order).length;
    expect(countOperations(source, order).operations).toBeLessThan(OPERATIONS_PER_CHARACTER * size);
  };

  it.each(Object.keys(KEY_SOURCES))('is linear in the size of any arguments: %s', async (source) => {
    await fc.assert(
      fc.property(orders, (order) => expectLinearCost(source, order)),
      { ...propertyRuns(200), endOnFailure: true },
    );
  });

  const numbers = Array.from({ length: 1_000 }, (_, index) => index);
  const words = { note: { text: 'null undefined NaN' } };

  it.each<[string, Order]>([
    ['key function', { items: [...numbers, words], id: 'null:'.repeat(100) }],
    ['key function with a key for each item', { items: [...numbers, words], id: '7' }],
  ])('is linear for valid keys with many parts that look like missing values: %s', (source, order) => {
    expect(countOperations(source, order).isRefused).toBe(false);
    expectLinearCost(source, order);
  });

  it.each<[string, Order]>([
    ['key function', { items: numbers, id: 'null:'.repeat(9_000) }],
    ['template', { items: [], id: ':'.repeat(100_000) }],
    ['LockService', { items: [], id: ':'.repeat(100_000) }],
  ])('does not depend on the parts of a key that is too long: %s', (source, order) => {
    expect(countOperations(source, order)).toEqual(countOperations(source, { items: [], id: 'a'.repeat(513) }));
    expect(() => toStoreKey('', KEY_SOURCES[source]!(order))).toThrow('must not be longer than 512 bytes');
  });

  it('does not include converting a huge bigint to digits', () => {
    const resolve = (id: bigint): string => compileKey('<0>', decorated).resolve([id]);
    expect(resolve(10n ** 512n - 1n)).toHaveLength(512);
    for (const id of [1n << 100_000n, -1n << 100_000n]) expect(() => resolve(id)).toThrow('longer than 512 bytes');
  });

  it('does not include the bytes of an uploaded file', () => {
    const file = Object.defineProperty(Buffer.alloc(8), 'probe', { enumerable: true, value: 'null' });
    expect(() => validateKeyFunctionResult('file:null', [file])).toThrow('The lock key contains `null`');
  });
});
