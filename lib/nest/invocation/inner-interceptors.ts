import { UseInterceptors } from '@nestjs/common';
import { isObject } from '../../core/util/is-object.js';
import { LockErrorInterceptor } from '../errors/lock-error.interceptor.js';
import { listInterceptors } from '../metadata/contract-handler.js';
import { mayHaveHandlers } from '../metadata/handler.marks.js';
import { getLockedMethods } from '../metadata/lock.metadata.js';
import { LockInterceptor } from './lock.interceptor.js';
import { innermostInterceptor } from './running-handlers.js';

/**
 * Gives the innermost interceptor to each handler of a class that has an interceptor of the application inside its `@UseLock`.
 * The other handlers do not pay for it.
 *
 * Call it before NestJS reads the interceptors. A decorator cannot do this, because those above it are applied later.
 */
export function watchInnerInterceptors(prototype: unknown): void {
  if (!isObject(prototype)) return;

  for (const { method, property } of getLockedMethods(prototype)) {
    const interceptors = [...listInterceptors(prototype.constructor), ...listInterceptors(method)];
    if (interceptors.includes(innermostInterceptor) || !hasInnerInterceptor(interceptors)) continue;

    // New metadata would hide from the startup that a class has no handlers.
    if (!mayHaveHandlers(Object.create(prototype) as object)) return;
    UseInterceptors(innermostInterceptor)(prototype, property, { value: method });
  }
}

function hasInnerInterceptor(interceptors: readonly unknown[]): boolean {
  const lockIndex = interceptors.indexOf(LockInterceptor);
  return lockIndex >= 0 && !interceptors.slice(lockIndex).every(isOwnInterceptor);
}

function isOwnInterceptor(interceptor: unknown): boolean {
  return interceptor === LockInterceptor || interceptor instanceof LockErrorInterceptor;
}
