import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { LockKeyError, LockUsageError } from '../../../lib/core/contract/errors.js';
import { compileKey, type DecoratedMethod } from '../../../lib/keys/index.js';
import type { CompiledKey } from '../../../lib/keys/key.compiler.js';
import { propertyRuns } from '../../support/rounds.js';

/**
 * Strings that could cause key collisions or injection: paths, escapes, separators, brackets, control characters,
 * malformed and look-alike Unicode, and code.
 */
const HOSTILE = [
  ...['', ' ', '.', '..', '/', 'a/../b', 'a//b', '%2e%2e', '%', '%%', '%25', '%2', '%3A', '25', '3A', 'a ', ' a'],
  ...['\0', '\x01', '\x1f', '\x7f', '\x85', '\r\n', '\u2028', '\u202e', '\ufeff', '\u200d'],
  ...['\ud800', '\udc00', '\udc00\ud800', '\ud83d\ude00', '👨‍👩‍👧'],
  ...['é', 'e\u0301', 'Ａ', 'A', 'a', 'ß', 'SS', 'İ', '\u0300'.repeat(500)],
  ...['{', '}', '{}', '{a}{b}', ':', '::', ':a', 'a:', '-', '--', '_', '|', '<', '>', '<0>', '*', '?', '[a-z]', '\\'],
  ...['*1\r\n$8\r\nFLUSHALL\r\n', "' OR 1=1 --", '";', ']] os.exit() --[[', '$(id)', '${0}', '`'],
  ...['__proto__', 'constructor', 'prototype', 'undefined', 'null', 'NaN', '[object Object]', 'toString'],
];

const fragment = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...HOSTILE) },
  { weight: 1, arbitrary: fc.string({ unit: 'binary', maxLength: 4 }) },
  {
    weight: 2,
    arbitrary: fc.string({ unit: fc.constantFrom('a', '%', '2', '5', '3', 'A', ':', '-', '{', '}'), maxLength: 6 }),
  },
);
const text = fc.array(fragment, { maxLength: 3 }).map((parts) => parts.join(''));
const plain = fc.oneof(
  { weight: 4, arbitrary: text },
  { weight: 1, arbitrary: fc.oneof(fc.double(), fc.bigInt(), fc.boolean(), fc.integer()) },
);
const anything = fc.anything({ withBigInt: true, withDate: true, withNullPrototype: true, withSparseArray: true });

const decorated: DecoratedMethod = {
  target: {},
  property: 'pay',
  method: () => undefined,
  lockKeyPositions: new Map(),
};

/** Returns the result of `work`, or `undefined` if it rejects its input with a `LockKeyError` or `LockUsageError`. */
function unlessRejected<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof LockKeyError || error instanceof LockUsageError) return undefined;
    throw error;
  }
}

const tryCompile = (literals: readonly string[]): CompiledKey | undefined =>
  unlessRejected(() =>
    compileKey(
      literals.reduce((template, literal, i) => `${template}<${i - 1}>${literal}`),
      decorated,
    ),
  );

describe('key templates with arbitrary input', () => {
  it('never produce the same key for different values', async () => {
    let compared = 0;
    await fc.assert(
      fc.property(
        fc.array(text, { minLength: 2, maxLength: 5 }),
        fc.array(plain, { minLength: 4, maxLength: 4 }),
        fc.array(fc.nat(30), { minLength: 3, maxLength: 3 }),
        (literals, values, cuts) => {
          const template = tryCompile(literals);
          const usedValues = values.slice(0, literals.length - 1);
          const key = unlessRejected(() => template?.resolve(usedValues));
          if (template === undefined || key === undefined) return;
          for (const other of [
            ...createLookAlikes(literals, usedValues.map(String), cuts),
            values.slice(-usedValues.length),
          ]) {
            const otherKey = unlessRejected(() => template.resolve(other));
            if (otherKey === undefined) continue;
            compared++;
            expect(otherKey === key).toBe(other.map(String).join('\0') === usedValues.map(String).join('\0'));
          }
        },
      ),
      propertyRuns(10_000),
    );
    expect(compared).toBeGreaterThan(propertyRuns(5_000).numRuns);
  });

  it('either succeed or throw a LockKeyError or LockUsageError', async () => {
    await fc.assert(
      fc.property(text, fc.array(fragment), fc.array(anything, { maxLength: 4 }), (first, path, values) => {
        unlessRejected(() => compileKey(first, decorated).resolve(values));
        unlessRejected(() => compileKey(`k:<${['0', ...path].join('.')}>`, decorated).resolve(values));
      }),
      propertyRuns(10_000),
    );
  });

  it('produce well-formed keys without control characters', async () => {
    await fc.assert(
      fc.property(fc.array(plain, { minLength: 2, maxLength: 2 }), (values) => {
        const key = unlessRejected(() => compileKey('a:<0>-<1>', decorated).resolve(values));
        expect(key ?? '').not.toMatch(/[\p{Cc}\p{Cs}]/u);
      }),
      propertyRuns(2_000),
    );
  });
});

/**
 * Returns value lists that could collide with `values` once joined: split at other positions, pre-escaped or unescaped.
 */
function createLookAlikes(literals: readonly string[], values: readonly string[], cuts: readonly number[]): string[][] {
  const joined = values.reduce((whole, value, i) => whole + (i === 0 ? '' : (literals[i] ?? '')) + value, '');
  const escaped = values.map((value) => encodeURIComponent(value.toWellFormed()));
  return [
    split(joined, values.length, cuts, literals),
    split(escaped.join(literals[1] ?? ''), values.length, cuts, literals),
    escaped,
    values.map((value) => value.replaceAll('%25', '%').replaceAll('%3A', ':').replaceAll('%2D', '-')),
  ];
}

/** Splits `whole` into `parts` values, at the occurrences of the separators that `cuts` selects. */
function split(whole: string, parts: number, cuts: readonly number[], literals: readonly string[]): string[] {
  const result: string[] = [];
  let rest = whole;
  for (let part = 1; part < parts; part++) {
    const separator = literals[part] ?? '';
    const pieces = rest.split(separator);
    const taken = 1 + ((cuts[part - 1] ?? 0) % pieces.length);
    result.push(pieces.slice(0, taken).join(separator));
    rest = pieces.slice(taken).join(separator);
  }
  return [...result, rest];
}
