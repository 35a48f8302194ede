/**
 * An instrument as tracing packages have it: Nest hands out every provider behind a Proxy, and calls its methods on the
 * Proxy too. Only classes with private fields get the object itself. What has internal slots is left alone, as Nest's own
 * collections have to be.
 */
export const tracing = {
  instanceDecorator(instance: unknown): unknown {
    if (typeof instance !== 'object' || instance === null || hasSlots(instance)) return instance;
    const needsItself = hasPrivateFields(instance);
    return new Proxy(instance, {
      get(target, property, proxy: object) {
        const value: unknown = Reflect.get(target, property);
        if (typeof value !== 'function' || property === 'constructor') return value;
        return traced(value as Method, needsItself ? target : proxy);
      },
    });
  },
};

type Method = (...args: unknown[]) => unknown;

/** Guards, interceptors and routes are metadata of the method: Nest looks for them on what it is given. */
function traced(method: Method, self: object): Method {
  const wrapped = new Proxy(method, { apply: (_method, _self, args) => Reflect.apply(method, self, args) });
  for (const key of Reflect.getMetadataKeys(method) as unknown[]) {
    Reflect.defineMetadata(key, Reflect.getMetadata(key, method), wrapped);
  }
  return wrapped;
}

function hasPrivateFields(instance: object): boolean {
  const { constructor } = instance;
  return /[\s.]#\w/.test(Function.prototype.toString.call(constructor));
}

const WITH_SLOTS = [Map, Set, WeakMap, WeakSet, Date, RegExp, Promise, ArrayBuffer, Uint8Array];

function hasSlots(instance: object): boolean {
  return WITH_SLOTS.some((type) => instance instanceof type);
}
