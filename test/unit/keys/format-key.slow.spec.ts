import * as fc from 'fast-check';
import { mongo, Types } from 'mongoose';
import { formatKey, type KeyValue, LockKeyError, LockUsageError } from '../../../lib/core/index.js';
import { compileKey, type DecoratedMethod } from '../../../lib/keys/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { propertyRuns } from '../../support/rounds.js';

const decorated: DecoratedMethod = { target: {}, property: 'pay', method: () => 0, lockKeyPositions: new Map() };
const UUID = '0f8fad5b-d9cb-469f-a165-70867728950e';

const toTemplate = (literals: readonly string[]): string =>
  literals.reduce((template, literal, index) => `${template}<${index - 1}>${literal}`);
const callAsTag = (literals: readonly string[], values: readonly unknown[]): string =>
  formatKey(Object.assign([...literals], { raw: literals }), ...(values as KeyValue[]));

/** Returns the key, or the error's class and what it says about the value. */
function getOutcome(build: () => string): string | object {
  try {
    return build();
  } catch (error) {
    const { name, message } = error as Error;
    return { name, problem: /must [^.]*/.exec(message)?.[0] };
  }
}

describe('formatKey', () => {
  const warnings = captureWarnings();

  describe('compared with a key template', () => {
    const CHARACTERS = [':', '%', '{', '}', '-', '/', '.', ' ', '2', '5', '3', 'A', 'a', 'é', '😀', '\\', ']'];
    const text = fc.string({ unit: fc.constantFrom(...CHARACTERS), maxLength: 5 });
    const literals = fc.array(text, { minLength: 1, maxLength: 4 });
    const valid = fc.oneof(
      { weight: 5, arbitrary: text.filter((value) => value !== '') },
      fc.oneof(fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt(), fc.boolean()),
      fc.uint8Array({ minLength: 12, maxLength: 12 }).map((bytes) => new Types.ObjectId(bytes)),
      fc.uuid().chain((id) => fc.constantFrom<unknown>(id, new mongo.UUID(id), new mongo.UUID(id).toBinary())),
    );
    const other = fc.oneof(
      fc.anything({ withBigInt: true, withDate: true, withNullPrototype: true, withMap: true, withBoxedValues: true }),
      fc.string({ unit: 'binary' }),
      fc.constantFrom<unknown>('', '\n', '\ud800', 'x'.repeat(513), 10n ** 512n, NaN, Infinity, Symbol('id'), () => 0),
    );
    const values = fc.array(fc.oneof({ weight: 5, arbitrary: valid }, other), { minLength: 3, maxLength: 3 });

    it('gives the same key or the same kind of error, for any text and values', async () => {
      const seen = new Set<string>();
      const property = fc.property(literals, values, (texts, all) => {
        const args = all.slice(0, texts.length - 1);
        const actual = getOutcome(() => callAsTag(texts, args));
        const compile = () => compileKey(toTemplate(texts), decorated);
        if (typeof getOutcome(() => compile().template) !== 'string') {
          seen.add('invalid text');
          expect(actual).toMatchObject({ name: 'LockUsageError' });
          return;
        }
        expect(actual).toEqual(getOutcome(() => compile().resolve(args)));
        seen.add(typeof actual === 'string' ? 'key' : (actual as Error).name);
      });
      await fc.assert(property, propertyRuns(20_000));
      expect([...seen].sort()).toEqual(['LockKeyError', 'LockUsageError', 'invalid text', 'key']);
    });
  });

  it('escapes values, and leaves the fixed text as it is', () => {
    expect(formatKey`ticket:${'show-19:30'}`).toBe('ticket:show-19%3A30');
    expect(formatKey`{seat}:${'a-b'}-${'50%{x}'}`).toBe('{seat}:a%2Db-50%25%7Bx%7D');
    expect(formatKey`order:${7}:${true}:${8n}`).toBe('order:7:true:8');
    expect(formatKey`order:${new Types.ObjectId('a'.repeat(24))}`).toBe(`order:${'a'.repeat(24)}`);
    expect(formatKey`order:${new mongo.UUID(UUID).toBinary()}`).toBe(`order:${UUID}`);
    expect(formatKey`report`).toBe('report');
  });

  it('rejects a missing value with a message that a client may see', () => {
    // @ts-expect-error The compiler rejects it too.
    const build = () => formatKey`seat:${1}:${undefined}`;
    expect(build).toThrow(LockKeyError);
    expect(build).toThrow(
      /^Key part 2 must be a non-empty string, a finite number, a bigint or a boolean, but was undefined\.$/,
    );
  });

  it.each<[string, () => string, string]>([
    ['a call with a string', () => formatKey('order:7' as never), 'takes no parentheses'],
    ['a call with a string and a value', () => formatKey('o:' as never, 7), 'takes no parentheses'],
    ['a call with an array', () => formatKey(['order:', ''] as never, 7), 'takes no parentheses'],
    ['a call without arguments', () => (formatKey as unknown as () => string)(), 'takes no parentheses'],
    ['too few values', () => callAsTag(['order:', ''], []), 'takes no parentheses'],
    ['a placeholder', () => formatKey`order:<id>`, 'Insert a value as in'],
    ['an escaped interpolation', () => formatKey`order:\${id}`, 'Insert a value as in'],
    ['empty text', () => formatKey``, 'is empty'],
    ['a line break', () => formatKey`order:\n${7}`, 'control character'],
    ['an invalid escape sequence', () => formatKey`c:\users:${7}`, 'invalid escape sequence'],
    ['adjacent values', () => formatKey`seat:${1}${2}`, 'nothing between them'],
    ['a Date', () => formatKey`day:${new Date() as never}`, 'Key part 1 of formatKey`day:${…}` must be'],
    [
      'a value that throws',
      () => formatKey`id:${new Proxy({}, { getPrototypeOf: () => JSON.parse('') as object }) as never}`,
      'could not be read',
    ],
  ])('throws LockUsageError for %s', (_, build, message) => {
    expect(build).toThrow(LockUsageError);
    expect(build).toThrow(message);
  });

  it('keeps the case of a UUID, because a record may be stored under it', () => {
    const keys = [UUID, UUID.toUpperCase()].map((id) => formatKey`user:${id}`);
    expect(keys).toEqual([`user:${UUID}`, `user:${UUID.toUpperCase()}`]);
    expect(warnings).toEqual([]);
  });
});
