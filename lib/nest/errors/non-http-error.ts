import type { Type } from '@nestjs/common';
import type { LockError } from '../../core/contract/errors.js';

/** Lock errors on their way to callers over other transports than HTTP, and whether global filters will get to see them. */
const errors = new WeakMap<object, { readonly hasGlobalFilters: boolean }>();

/**
 * NestJS takes the first filter that catches the type of an error, and a filter cannot decline. Over HTTP the application's
 * own filters must answer, so ours catch this type instead of LockError: only what `toMessageError` returns belongs to it.
 */
export const NonHttpLockError = typeOf((error) => errors.has(error));

/** One that no global filter will get to see. */
export const LocalNonHttpLockError = typeOf((error) => errors.get(error)?.hasGlobalFilters === false);

function typeOf(hasInstance: (error: object) => boolean): Type<LockError> {
  return { [Symbol.hasInstance]: hasInstance } as unknown as Type<LockError>;
}

/** The error for one caller: another one, who is told of the same error, may have come over HTTP. */
export function toNonHttpLockError(error: LockError, hasGlobalFilters: boolean): LockError {
  const own = errors.has(error) ? error : copyOf(error);
  errors.set(own, { hasGlobalFilters });
  return own;
}

function copyOf(error: LockError): LockError {
  const copy = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error) as object) as LockError;
  // The stack may be an accessor, which knows only the error that it was made for.
  const stack = { value: error.stack, configurable: true, writable: true };
  return Object.defineProperties(copy, { ...Object.getOwnPropertyDescriptors(error), stack });
}
