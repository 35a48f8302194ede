/*
 * The interceptor tags a lock error, and a filter then sends the tagged error to a client that does not use HTTP.
 *
 * `moveEnhancerFirst()` has opposite effects on the two. The first interceptor is the outermost one, so ours also sees the
 * errors of the others. The first filter is tried last, so a class's own filters take precedence over our fallback filter.
 */

import { UseFilters, UseInterceptors } from '@nestjs/common';
import { LockErrorInterceptor } from '../errors/lock-error.interceptor.js';
import { LocalNonHttpErrorFilter, NonHttpErrorFilter } from '../errors/non-http-error.filter.js';
import { applyDecorator, moveEnhancerFirst } from '../metadata/enhancers.js';

const interceptor = new LockErrorInterceptor(/* isGlobal */ false);
/** Catches every tagged error. */
const filter = new NonHttpErrorFilter();
/** Catches only the tagged errors that no global filter will see, and leaves the others to the global filters. */
const localFilter = new LocalNonHttpErrorFilter();

/**
 * Adds the interceptor and filter that report lock errors in the format of the client's transport, to a locked handler
 * or class.
 */
export function addErrorHandling(target: object, property?: string | symbol, descriptor?: PropertyDescriptor): void {
  applyDecorator(UseFilters(filter), target, property, descriptor);
  applyDecorator(UseInterceptors(interceptor), target, property, descriptor);
  moveEnhancerFirst((descriptor?.value as object | undefined) ?? target, interceptor);
}

/**
 * Adds the same error handling to a class whose handlers may call locked services without being locked themselves. This
 * is needed because global filters do not run for gateways, or for the microservices of a hybrid application. The
 * class's own filters take precedence.
 */
export function addFallbackErrorHandling(type: object): void {
  applyDecorator(UseFilters(localFilter), type);
  applyDecorator(UseInterceptors(interceptor), type);
  moveEnhancerFirst(type, localFilter);
  moveEnhancerFirst(type, interceptor);
}
