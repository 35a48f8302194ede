import type { Observable } from 'rxjs';

/** The interop keys by which rxjs recognises an Observable, with and without a `Symbol.observable` polyfill. */
const INTEROP_KEYS = [(Symbol as { observable?: symbol }).observable ?? '@@observable', '@@observable'];
const OBSERVABLE_MEMBERS = ['subscribe', 'pipe', 'lift', 'forEach', 'toPromise', ...INTEROP_KEYS];

/**
 * Builds the result of a method whose return type is unknown at runtime, because the type was omitted or imported with
 * `import type`.
 *
 * The caller needs a result immediately, but the method cannot be called before the lock is acquired. So the caller
 * receives a Promise that also has the methods of an Observable. If one of those is accessed before the next microtask,
 * the call is treated as an Observable.
 */
export function promiseOrObservable(
  asPromise: () => Promise<unknown>,
  asObservable: (isAwaited?: boolean) => Observable<unknown>,
): Promise<unknown> {
  let observable: Observable<unknown> | undefined;
  // NestJS microservices call isObservable() on the result of a handler, and then await it.
  const promise = Promise.resolve().then(() => (observable ? asObservable(true) : asPromise()));
  const descriptors = OBSERVABLE_MEMBERS.map((name) => {
    const get = (): unknown => {
      observable ??= asObservable();
      // Subscribers receive errors through the Observable. If the Promise path has already started, avoid an unhandled
      // rejection.
      promise.catch(() => undefined);
      const member: unknown = Reflect.get(observable, name);
      return typeof member === 'function' ? (member.bind(observable) as unknown) : member;
    };

    return [name, { get, configurable: true }];
  });
  return Object.defineProperties(promise, Object.fromEntries(descriptors) as PropertyDescriptorMap);
}
