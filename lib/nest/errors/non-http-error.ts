import type { LockError } from '../../core/contract/errors.js';
import { createPseudoClass } from './pseudo-class.js';

/** Lock errors that are tagged for a transport other than HTTP, and whether global filters run for their handler. */
const taggedErrors = new WeakMap<object, { readonly hasGlobalFilters: boolean }>();

/**
 * A pseudo-class for `@Catch` that only matches the errors returned by `toNonHttpLockError`.
 *
 * NestJS uses the first filter that matches the type of an error, and a filter cannot pass the error on. HTTP errors
 * must reach the application's own filters, so this package's automatic filters catch this type instead of LockError.
 */
export const NonHttpLockError = createPseudoClass((error) => taggedErrors.has(error));

/** Matches a NonHttpLockError that no global filter will see. */
export const LocalNonHttpLockError = createPseudoClass((error) => taggedErrors.get(error)?.hasGlobalFilters === false);

/**
 * Returns a tagged copy of the error. The original stays untagged, because an HTTP request may be failing with the same
 * object.
 */
export function toNonHttpLockError(error: LockError, hasGlobalFilters: boolean): LockError {
  const tagged = taggedErrors.has(error) ? error : copyError(error);
  taggedErrors.set(tagged, { hasGlobalFilters });
  return tagged;
}

function copyError(error: LockError): LockError {
  const copy = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error) as object) as LockError;
  // `stack` may be an accessor that only works on the original error, so copy its value.
  const stack = { value: error.stack, configurable: true, writable: true };
  return Object.defineProperties(copy, { ...Object.getOwnPropertyDescriptors(error), stack });
}
