// Lets the startup report a `@UseLock` on a class that has no handlers, where it would lock nothing.
//
// Any package can call a method through the interceptors of NestJS. It finds its handlers by metadata, which it may
// keep on the function, the property, the prototype or the class. So any metadata may indicate a handler, unless it is
// known to be something else.

import { listPrototypes } from './lock.metadata.js';

/** The keys that NestJS puts on a class for injection, routing and enhancers. */
const CLASS_KEYS = new Set([
  '__injectable__',
  '__controller__',
  '__entryProvider__',
  '__version__',
  'host',
  'path',
  '__guards__',
  '__interceptors__',
  '__pipes__',
  '__exceptionFilters__',
]);
/** The namespaces of TypeScript, of injection, of packages that mark the function of each handler, and of this package. */
const KNOWN_NAMESPACE = /^(design|self|optional|scope|websockets|graphql|nestjs-locked):|^swagger\//;

/** Whether the instance has metadata that may mark one of its methods as a handler. */
export function mayHaveHandlers(instance: object): boolean {
  const prototype = Object.getPrototypeOf(instance) as object;
  const owners = [prototype, prototype.constructor];
  if (owners.some((owner) => Reflect.getMetadataKeys(owner).some(isUnknownKey))) return true;

  for (const [property, method] of listMethods(instance)) {
    if (Reflect.getMetadataKeys(method).length > 0) return true;
    if (owners.some((owner) => Reflect.getMetadataKeys(owner, property).some(isUnknownKey))) return true;
  }

  return false;
}

function isUnknownKey(key: unknown): boolean {
  const name = String(typeof key === 'symbol' ? key.description : key);
  return !CLASS_KEYS.has(name) && !KNOWN_NAMESPACE.test(name);
}

/** Includes inherited methods and arrow properties, and calls no getter. */
function* listMethods(instance: object): Generator<[property: string | symbol, method: object]> {
  for (const owner of listPrototypes(instance)) {
    for (const property of Reflect.ownKeys(owner)) {
      const method: unknown = Object.getOwnPropertyDescriptor(owner, property)?.value;
      if (typeof method === 'function' && property !== 'constructor') yield [property, method];
    }
  }
}
