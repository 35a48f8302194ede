/**
 * Imitates the instrument of a tracing package. It wraps every provider in a Proxy, and calls methods with that Proxy
 * as `this`. Classes with private fields get the original object as `this`. Built-in objects with internal slots are
 * not wrapped, because that would break the collections that NestJS provides.
 */
export const tracing = {
  instanceDecorator(instance: unknown): unknown {
    if (typeof instance !== 'object' || instance === null || hasInternalSlots(instance)) return instance;
    const needsOriginalThis = hasPrivateFields(instance);
    return new Proxy(instance, {
      get(target, property, proxy: object) {
        const value: unknown = Reflect.get(target, property);
        if (typeof value !== 'function' || property === 'constructor') return value;
        return wrapMethod(value as Method, needsOriginalThis ? target : proxy);
      },
    });
  },
};

type Method = (...args: unknown[]) => unknown;

/** Wraps a method and copies its metadata, because NestJS reads guards, interceptors and routes from the wrapper. */
function wrapMethod(method: Method, thisArg: object): Method {
  const wrapped = new Proxy(method, { apply: (_method, _self, args) => Reflect.apply(method, thisArg, args) });
  for (const key of Reflect.getMetadataKeys(method) as unknown[]) {
    Reflect.defineMetadata(key, Reflect.getMetadata(key, method), wrapped);
  }
  return wrapped;
}

function hasPrivateFields(instance: object): boolean {
  const { constructor } = instance;
  return typeof constructor === 'function' && /[\s.]#\w/.test(Function.prototype.toString.call(constructor));
}

const TYPES_WITH_INTERNAL_SLOTS = [Map, Set, WeakMap, WeakSet, Date, RegExp, Promise, ArrayBuffer, Uint8Array];

function hasInternalSlots(instance: object): boolean {
  return TYPES_WITH_INTERNAL_SLOTS.some((type) => instance instanceof type);
}
