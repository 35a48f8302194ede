import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { validateKeyFunctionResult } from '../../../lib/keys/index.js';

describe('validateKeyFunctionResult', () => {
  it.each([
    'order:7',
    'undefined-behaviour',
    'nullable:7',
    'note:null and void',
    'file:/dev/null',
    'NaNcy:undefinedness',
    'a::b',
    '[object]',
  ])('accepts %s', (key) => {
    expect(validateKeyFunctionResult(key, [])).toBe(key);
    expect(validateKeyFunctionResult(['a', key], [])).toEqual(['a', key]);
  });

  it.each([
    ['undefined', 'undefined'],
    ['sku:undefined', 'undefined'],
    ['null:sku', 'null'],
    ['a:NaN:b', 'NaN'],
    ['user:[object Object]', '[object Object]'],
    ['for [object Promise]', '[object Promise]'],
  ])('rejects %s', (key, text) => {
    const args = [{ id: undefined, note: 'annulled' }, null, 7];
    for (const result of [key, ['a', key]]) {
      expect(() => validateKeyFunctionResult(result, args)).toThrow(LockKeyError);
      expect(() => validateKeyFunctionResult(result, args)).toThrow(`The lock key contains \`${text}\`.`);
    }
  });

  it.each([
    ['user:null', ['null']],
    ['user:null', [{ person: { name: 'Null' } }]],
    ['user:undefined:null', [['undefined'], 'null@example.org']],
  ])('accepts %s when the arguments contain the word: %j', (key, args) => {
    expect(validateKeyFunctionResult(key, args)).toBe(key);
  });

  it('handles circular arguments', () => {
    const circular: Record<string, unknown> = {};
    circular['self'] = circular;
    expect(() => validateKeyFunctionResult('sku:undefined', [circular])).toThrow(LockKeyError);
  });

  it.each([undefined, null, 7, {}])('rejects %p and an empty array', (result) => {
    expect(() => validateKeyFunctionResult(result, [])).toThrow(/must return a string or an array of strings/);
    expect(() => validateKeyFunctionResult([], [])).toThrow(/empty array/);
  });
});
