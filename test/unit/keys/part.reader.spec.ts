import { describe, expect, it } from '@jest/globals';
import { LockKeyError, LockUsageError } from '../../../lib/core/contract/errors.js';
import { readPart } from '../../../lib/keys/part.reader.js';

const read = (args: readonly unknown[], path: readonly string[] = [], rest = false): string =>
  readPart(args, { text: ['<dto', ...path].join('.') + '>', name: 'dto', path, position: 0, rest }, 'Orders.pay');

class Entity {
  own = 'own';
  get computed(): string {
    return 'computed';
  }
}

describe('readPart', () => {
  it.each<[unknown, string]>([
    ['7', '7'],
    [' ', ' '],
    [7, '7'],
    [-0, '0'],
    [1.5, '1.5'],
    [1e21, '1e+21'],
    [2n ** 64n, '18446744073709551616'],
    [true, 'true'],
    [false, 'false'],
    ['\u{1f512}', '\u{1f512}'],
  ])('accepts %p', (value, text) => {
    expect(read([value])).toBe(text);
  });

  it.each<[unknown, RegExp]>([
    ['', /<dto> must be .* but was an empty string/],
    [undefined, /but was undefined/],
    [null, /but was null/],
    [NaN, /but was a number that is not finite/],
    [-Infinity, /but was a number that is not finite/],
    [['secret'], /but was an array\. To lock each element, use a key function/],
    [{ toString: () => 'secret' }, /but was object/],
    ['secret\n', /control character/],
    ['secret\0', /control character/],
    ['secret\u007f', /control character/],
    ['secret\u0085', /control character/],
    ['secret\ud800', /surrogate/],
    ['\udc00secret', /surrogate/],
    ['secret\udc00\ud800', /surrogate/],
  ])('rejects %p without revealing the value', (value, message) => {
    expect(() => read([value])).toThrow(LockKeyError);
    expect(() => read([value])).toThrow(message);
    expect(() => read([value])).not.toThrow(/secret/);
  });

  it.each<[unknown, RegExp]>([
    [new Date(), /but was an instance of Date\. Use a key function to convert it to a string\.$/],
    [new String('secret'), /but was an instance of String/],
    [new Entity(), /but was an instance of Entity/],
    [Object.create({ secret: 1 }), /but was an instance of Object/],
    [Symbol('secret'), /but was symbol/],
    [() => 'secret', /but was function/],
  ])('throws LockUsageError for %p, which no client can send', (value, message) => {
    expect(() => read([value])).toThrow(LockUsageError);
    expect(() => read([value])).toThrow(message);
    expect(() => read([value])).not.toThrow(/secret/);
  });

  it('rejects a missing argument', () => {
    expect(() => read([])).toThrow(/but was undefined/);
  });

  it('follows own properties, including those of arrays and strings', () => {
    expect(read([{ customer: { id: 7 } }], ['customer', 'id'])).toBe('7');
    expect(read([Object.assign(Object.create(null) as object, { id: 7 })], ['id'])).toBe('7');
    expect(read([['a', 'b']], ['1'])).toBe('b');
    expect(read(['abc'], ['1'])).toBe('b');
    expect(read([new Entity()], ['own'])).toBe('own');
  });

  it.each<[string, unknown, string[]]>([
    ['a missing property', {}, ['id']],
    ['a built-in string method', 'abc', ['toString']],
    ['a built-in method of an array, which a client can send', [], ['values']],
    ['a path through null', { customer: null }, ['customer', 'id']],
    ['a path through undefined', undefined, ['id']],
    ['a path through a number', 7, ['id']],
    ['an index beyond the end', ['a'], ['1']],
    ['a hole in a sparse array', new Array(1), ['0']],
  ])('rejects %s with a message for clients', (_, value, path) => {
    expect(() => read([value], path)).toThrow(LockKeyError);
    expect(() => read([value], path)).toThrow(new RegExp(`the property \`${path.at(-1) ?? ''}\` is missing\\.$`));
  });

  it.each([
    ['user?.id', 'user.id'],
    ['user!.id', 'user.id'],
    ['user.id!', 'user.id'],
    ["user['id']", 'user.id'],
    ['user?.["id"]', 'user.id'],
    ['items[0].id', 'items.0.id'],
    ['items?.[0]?.id', 'items.0.id'],
    ['rows[0][1]', 'rows.0.1'],
  ])('suggests dots for the expression %s', (expression, path) => {
    const dto = { user: { id: 7 }, items: [{ id: 7 }], rows: [[6, 7]] };
    expect(() => read([dto], expression.split('.'))).toThrow(`only with dots. Did you mean \`<dto.${path}>\`?`);
    expect(read([dto], path.split('.'))).toBe('7');
  });

  it.each(['items[index].id', 'user?.items[index]', "user['first.name']"])('suggests nothing for %s', (expression) => {
    expect(() => read([{}], expression.split('.'))).toThrow(/is missing\.$/);
  });

  it('reads a property with brackets in its name, as a query string can have', () => {
    expect(read([{ 'items[0]': 7 }], ['items[0]'])).toBe('7');
  });

  it('reads a getter of a class or of its base class', () => {
    expect(read([new Entity()], ['computed'])).toBe('computed');
    expect(read([new (class extends Entity {})()], ['computed'])).toBe('computed');
  });

  it('throws LockUsageError for an inherited property that is not a getter', () => {
    expect(() => read([Object.create({ id: 7 })], ['id'])).toThrow(LockUsageError);
    expect(() => read([Object.create({ id: 7 })], ['id'])).toThrow(/no own property or getter `id`/);
  });

  it('reads nothing from Object.prototype', () => {
    let reads = 0;
    Object.defineProperty(Object.prototype, 'polluted', { get: () => String(++reads), configurable: true });
    try {
      expect(() => read([{}], ['polluted'])).toThrow(LockKeyError);
      expect(() => read([new Entity()], ['polluted'])).toThrow(LockUsageError);
      expect(reads).toBe(0);
    } finally {
      Reflect.deleteProperty(Object.prototype, 'polluted');
    }
  });

  it('indexes a rest parameter from its first argument', () => {
    const argument = { text: '<ids.1>', name: 'ids', path: ['1'], position: 1, rest: true };
    expect(readPart(['x', 'a', 'b'], argument, 'Orders.pay')).toBe('b');
  });

  it('wraps an error from a getter or Proxy in a LockUsageError', () => {
    const boom = new Error('secret');
    const getter = {
      get id(): string {
        throw boom;
      },
    };
    const { proxy, revoke } = Proxy.revocable([], {});
    revoke();
    expect(() => read([getter], ['id'])).toThrow(expect.objectContaining({ name: 'LockUsageError', cause: boom }));
    expect(() => read([getter], ['id'])).toThrow(/^Key part <dto\.id> of Orders\.pay could not be read\.$/);
    expect(() => read([proxy], ['0'])).toThrow(LockUsageError);
    expect(() => read([proxy])).toThrow(LockUsageError);
  });
});
