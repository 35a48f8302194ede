import { isObservable, Observable } from 'rxjs';

/**
 * Whether the method's declared return type is an Observable. TypeScript only emits this metadata for an explicit
 * return type.
 */
export function returnsObservable(target: object, property: string | symbol): boolean {
  const declared: unknown = Reflect.getMetadata('design:returntype', target, property);
  // `isObservable` also matches subclasses, and the Observable of another copy of rxjs.
  return typeof declared === 'function' && (declared === Observable || isObservable(declared.prototype));
}

/** Whether a parameter is declared as an Observable. A Subject does not count, because the method may only write to it. */
export function receivesObservable(target: object, property: string | symbol): boolean {
  const declared: unknown = Reflect.getMetadata('design:paramtypes', target, property);
  return Array.isArray(declared) && declared.includes(Observable);
}

const AsyncFunction = (async () => Promise.resolve()).constructor;

/** Whether the method is known to return a Promise, because it is `async` or declares that return type. */
export function returnsPromise(target: object, property: string | symbol, method: object): boolean {
  return Reflect.getMetadata('design:returntype', target, property) === Promise || method instanceof AsyncFunction;
}
