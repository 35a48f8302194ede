import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { checkMadeKeys } from '../../../lib/keys/index.js';

describe('checkMadeKeys', () => {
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
    expect(checkMadeKeys(key, [])).toBe(key);
    expect(checkMadeKeys(['a', key], [])).toEqual(['a', key]);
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
      expect(() => checkMadeKeys(made, args)).toThrow(LockKeyError);
      expect(() => checkMadeKeys(made, args)).toThrow(`has written \`${text}\` into a key`);
    }
  });

  it.each([
    ['user:null', ['null']],
    ['user:null', [{ person: { name: 'Null' } }]],
    ['user:undefined:null', [['undefined'], 'null@example.org']],
  ])('takes %s where the arguments say so: %j', (key, args) => {
    expect(checkMadeKeys(key, args)).toBe(key);
  });

  it('looks through arguments that contain themselves', () => {
    const ring: Record<string, unknown> = {};
    ring['self'] = ring;
    expect(() => checkMadeKeys('sku:undefined', [ring])).toThrow(LockKeyError);
  });

  it.each([undefined, null, 7, {}])('refuses %p, and a list of nothing', (made) => {
    expect(() => checkMadeKeys(made, [])).toThrow(/must return a string or a list of strings/);
    expect(() => checkMadeKeys([], [])).toThrow(/empty list/);
  });
});
