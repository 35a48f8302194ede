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
  ])('takes %s', (key) => {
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
  ])('refuses %s', (key, text) => {
    const args = [{ id: undefined, note: 'annulled' }, null, 7];
    for (const made of [key, ['a', key]]) {
      expect(() => validateKeyFunctionResult(made, args)).toThrow(LockKeyError);
      expect(() => validateKeyFunctionResult(made, args)).toThrow(`has written \`${text}\` into a key`);
    }
  });

  it.each([
    ['user:null', ['null']],
    ['user:null', [{ person: { name: 'Null' } }]],
    ['user:undefined:null', [['undefined'], 'null@example.org']],
  ])('takes %s where the arguments say so: %j', (key, args) => {
    expect(validateKeyFunctionResult(key, args)).toBe(key);
  });

  it('looks through arguments that contain themselves', () => {
    const ring: Record<string, unknown> = {};
    ring['self'] = ring;
    expect(() => validateKeyFunctionResult('sku:undefined', [ring])).toThrow(LockKeyError);
  });

  it.each([undefined, null, 7, {}])('refuses %p, and a list of nothing', (made) => {
    expect(() => validateKeyFunctionResult(made, [])).toThrow(/must return a string or a list of strings/);
    expect(() => validateKeyFunctionResult([], [])).toThrow(/empty list/);
  });
});
