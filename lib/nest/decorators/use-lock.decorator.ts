import { type ExecutionContext, UseInterceptors } from '@nestjs/common';
import type { Taken } from '../../core/contract/options.js';
import { applyDecorator, moveEnhancerFirst } from './enhancers.js';
import { LockInterceptor } from '../invocation/lock.interceptor.js';
import { registerMethodRule, type ContextKey, formatMethodName, setHandlerLock } from './lock.metadata.js';
import { type DecoratorOptions, LockRule } from '../invocation/lock.rule.js';
import { addErrorHandling } from '../invocation/error-handling.js';

/** Options of {@link UseLock}; a function in `onBusy` gets the ExecutionContext. */
export type UseLockOptions = DecoratorOptions<'throw' | 'skip' | ((busy: Taken, context: ExecutionContext) => unknown)>;

/**
 * Locks a whole handler, with its pipes and all of its own interceptors, by a key taken from the request. Interceptors of
 * the application run outside of it, and above a method those of its class: a transaction of theirs is committed when the
 * lock is gone.
 *
 * The key is built **before** pipes: `/orders/7` and `/orders/007` give two keys, though the order be one. Where the key
 * comes from parameters, prefer {@link Locked}.
 *
 * Above a class it is meant for all of its handlers; that of a method takes the place of that of the class.
 *
 * @throws LockOptionsError, LockUsageError when the class is defined
 */
export function UseLock(keyOf: ContextKey, options: UseLockOptions = {}): MethodDecorator & ClassDecorator {
  return (target: object, property?: string | symbol, descriptor?: PropertyDescriptor): void => {
    const onMethod = property !== undefined && descriptor !== undefined;
    const name = onMethod ? formatMethodName(target, property) : (target as { readonly name: string }).name;
    const rule = new LockRule('@UseLock', name, options);
    if (onMethod) registerMethodRule(target, property, rule);
    const handlerOrClass = onMethod ? (descriptor.value as object) : target;
    setHandlerLock(handlerOrClass, { rule, getKey: keyOf });
    applyDecorator(UseInterceptors(LockInterceptor), target, property, descriptor);
    // The first is the outermost: a transaction of another one would be committed after the lock is gone.
    moveEnhancerFirst(handlerOrClass, LockInterceptor);
    addErrorHandling(target, property, descriptor);
  };
}
