import {
  assertKnownOptions,
  parseBoolean,
  parseChoice,
  parseInteger,
  parseString,
} from '../../../lib/core/contract/option-checks.js';

describe('the shared option checks', () => {
  describe.each<[message: string, parse: (value: unknown) => unknown, valid: unknown[], invalid: unknown[]]>([
    ['must be true or false.', (value) => parseBoolean('x', value), [true, false], ['off', 0, null, undefined]],
    ['must be a string.', (value) => parseString('x', value), ['', 'a'], [1, null, ['a']]],
    ["must be 'a' or 'b'.", (value) => parseChoice('x', value, ['a', 'b']), ['a', 'b'], ['A', ['a'], null]],
    ['must be a whole number from 2 to 9.', (value) => parseInteger('x', value, 2, 9), [2, 9], [1, 10, 2.5, 'x', NaN]],
    ['must be a whole number of at least 0.', (value) => parseInteger('x', value, 0), [0, 2 ** 53 - 1], [-1, 2 ** 53]],
  ])('%s', (message, parse, valid, invalid) => {
    it('returns a valid value', () => {
      expect(valid.map(parse)).toEqual(valid);
    });

    it('names the option and the rule for any other value', () => {
      const error = { code: 'LOCK_OPTIONS', option: 'x', message: `Option \`x\` ${message}` };
      for (const value of invalid) expect(() => parse(value)).toThrow(expect.objectContaining(error));
    });
  });

  it('names the parent of a nested option', () => {
    expect(() => assertKnownOptions({ c: 1 }, ['a', 'b'], 'x')).toThrow('`x.c` is unknown here. Valid options: a, b.');
    expect(() => assertKnownOptions(null, ['a'], 'x')).toThrow('`x` must be an object.');
  });
});
