import { describe, expect, it } from '@jest/globals';
import { LockKeyError } from '../../../lib/core/contract/errors.js';
import { compileKey, type DecoratedMethod } from '../../../lib/keys/index.js';
import { evaluateClass, evaluate, type Method } from './evaluate.js';

/** Common ways in which decorators from other libraries replace a method. */
const wrappers: Record<string, (method: Method) => Method> = {
  'a rest-parameter wrapper': (method) =>
    function (this: unknown, ...args: never[]) {
      return method.apply(this, args);
    },
  'a wrapper with different parameter names': (method) => (ctx: never, next: never) => method(ctx, next),
  'a proxy': (method) => new Proxy(method, {}),
  'a bound function': (method) => method.bind(undefined),
};

function describeMethod(
  target: object,
  property: string | symbol = 'pay',
  lockKeys: Record<string, number> = {},
): DecoratedMethod {
  const method = (target as Record<string | symbol, Method>)[property]!;
  return { target, property, method, lockKeyPositions: new Map(Object.entries(lockKeys)) };
}

const resolveKey = (template: string, decorated: DecoratedMethod, ...args: unknown[]): string =>
  compileKey(template, decorated).resolve(args);

class Orders {
  async pay(id: string, amount = 1, ...tags: string[]): Promise<unknown> {
    return [id, amount, tags];
  }
  static pay(region: string): string {
    return region;
  }
  load({ id }: { id: string }, [first] = ['x']): string {
    return id + first;
  }
  [Symbol.for('audit')](id: string): string {
    return id;
  }
}

describe('resolveArgument', () => {
  it('finds parameters by name', () => {
    expect(resolveKey('o:<amount>:<id>', describeMethod(Orders.prototype), 'a', 7)).toBe('o:7:a');
    expect(resolveKey('o:<region>', describeMethod(Orders), 'eu')).toBe('o:eu');
    expect(resolveKey('o:<id>', describeMethod(Orders.prototype, Symbol.for('audit')), 'a')).toBe('o:a');
  });

  it('finds arguments by position', () => {
    expect(resolveKey('o:<1>:<0>', describeMethod(Orders.prototype), 'a', 7)).toBe('o:7:a');
    expect(resolveKey('o:<0.id>', describeMethod(Orders.prototype, 'load'), { id: 'a' })).toBe('o:a');
  });

  it('prefers @LockKey names to positions and parameter names', () => {
    expect(resolveKey('o:<id>', describeMethod(Orders.prototype, 'pay', { id: 1 }), 'a', 7)).toBe('o:7');
    expect(resolveKey('o:<0>', describeMethod(Orders.prototype, 'pay', { '0': 1 }), 'a', 7)).toBe('o:7');
    expect(resolveKey('o:<order-id>', describeMethod(Orders.prototype, 'pay', { 'order-id': 0 }), 'a', 7)).toBe('o:a');
  });

  it('accepts an element of a rest parameter, but not the whole array', () => {
    expect(resolveKey('o:<tags.1>', describeMethod(Orders.prototype), 'a', 7, 't0', 't1')).toBe('o:t1');
    expect(() => compileKey('o:<tags>', describeMethod(Orders.prototype))).toThrow(
      /<tags>, which is a rest parameter.*<tags.0>/,
    );
  });

  describe.each(Object.entries(wrappers))('when another decorator replaced the method with %s', (_, wrap) => {
    const wrapped = (target: object, property = 'pay', lockKeys = {}): DecoratedMethod => {
      const decorated = describeMethod(target, property, lockKeys);
      return { ...decorated, method: wrap(decorated.method) };
    };

    it('finds the names in the source of the class', () => {
      expect(resolveKey('o:<amount>:<id>', wrapped(Orders.prototype), 'a', 7)).toBe('o:7:a');
      expect(resolveKey('o:<region>', wrapped(Orders), 'eu')).toBe('o:eu');
      expect(resolveKey('o:<tags.0>', wrapped(Orders.prototype), 'a', 7, 't0')).toBe('o:t0');
    });

    it('accepts positions and @LockKey names', () => {
      expect(resolveKey('o:<0>', wrapped(Orders.prototype), 'a')).toBe('o:a');
      expect(resolveKey('o:<x>', wrapped(Orders.prototype, 'pay', { x: 1 }), 'a', 7)).toBe('o:7');
    });

    it("ignores the wrapper's parameter names", () => {
      for (const name of ['args', 'ctx', 'next']) {
        expect(() => compileKey(`o:<${name}.id>`, wrapped(Orders.prototype))).toThrow(/\(id, amount, \.\.\.tags\)/);
      }
    });
  });

  it('finds the original method when the wrapper is defined in the same class', () => {
    const type = evaluateClass(
      'class { static wrap(method) { return function (...args) { return method.apply(this, args); }; } pay(id) {} }',
    );
    const { wrap } = type as unknown as { wrap: (method: Method) => Method };
    const decorated = describeMethod(type.prototype);
    expect(resolveKey('o:<id>', { ...decorated, method: wrap(decorated.method) }, 'a')).toBe('o:a');
  });

  it.each<[string, string]>([
    ['esbuild', 'class Foo { static { __name(this, "Foo"); } async pay(id) { const f = __name(() => id, "f"); } }'],
    [
      'swc',
      'class Foo { #a = _async(id => 1); pay(id) { return this.#pay(id) } #pay(x) { return `${x}` } constructor(x){ } }',
    ],
    [
      'istanbul',
      'class Foo { load(x = (cov_1().b[0][0]++, "pay(z) {}")) { cov_1().f[0]++; } pay(id, y = (cov_1().b[1][0]++, 1)) {} }',
    ],
  ])('reads the output of %s', (_, source) => {
    const type = evaluateClass(`((__name, _async) => ${source})(() => 1, (x) => x)`);
    const decorated = describeMethod(type.prototype);
    expect(resolveKey('o:<id>', decorated, 'a')).toBe('o:a');
    expect(resolveKey('o:<id>', { ...decorated, method: new Proxy(decorated.method, {}) }, 'a')).toBe('o:a');
  });

  it('reads a class that overrides static toString and name', () => {
    const type = evaluateClass(
      'class { static name() {} static toString() { return "class { pay(x, id) {} }"; } pay(id) {} }',
    );
    const decorated = describeMethod(type.prototype);
    expect(resolveKey('o:<id>', { ...decorated, method: new Proxy(decorated.method, {}) }, 'a')).toBe('o:a');
    expect(() => compileKey('o:<x>', decorated)).toThrow(/of \(anonymous\)\.pay has <x>/);
  });

  it('reads the actual method when a static block has replaced the declared one', () => {
    const type = evaluateClass('class { pay(x, y) {} static { this.prototype.pay = function (id, amount) {}; } }');
    const decorated = describeMethod(type.prototype);
    expect(resolveKey('o:<amount>:<id>', decorated, 'a', 7)).toBe('o:7:a');
  });

  it('reads a function that does not belong to a class', () => {
    const target = Object.create(null) as object;
    const method = (id: string): string => id;
    expect(resolveKey('o:<id>', { target, property: 'pay', method, lockKeyPositions: new Map() }, 'a')).toBe('o:a');
  });

  it('names the template, method, placeholder and parameters in the error', () => {
    const compile = (): unknown => compileKey('order:<orderId>', describeMethod(Orders.prototype));
    expect(compile).toThrow(LockKeyError);
    expect(compile).toThrow(
      'Key template "order:<orderId>" of Orders.pay has <orderId>, but the parameters are (id, amount, ...tags). ' +
        'Did you mean `<id>`?',
    );
    expect(() => compileKey('o:<id>', describeMethod(Orders.prototype, 'load'))).toThrow(
      /the parameters are \(\{\}, \{\}\)/,
    );
    expect(() => compileKey('o:<x>', describeMethod(Orders.prototype, Symbol.for('audit')))).toThrow(
      /Orders\.Symbol\(audit\)/,
    );
    const nameless = evaluateClass('class { pay(id) {} }').prototype;
    expect(() => compileKey('o:<x>', describeMethod(nameless))).toThrow(/of \(anonymous\)\.pay has <x>/);
  });

  it('reports when parameter names cannot be read', () => {
    const target = { constructor: undefined };
    const decorated: DecoratedMethod = {
      target,
      property: 'pay',
      method: evaluate('class {}'),
      lockKeyPositions: new Map(),
    };
    expect(() => compileKey('o:<id>', decorated)).toThrow(
      "parameter names cannot be read from the source code. Mark the parameter with @LockKey('id')",
    );
  });
});
