import { UseFilters, UseInterceptors } from '@nestjs/common';
import { LockErrorInterceptor } from '../errors/lock-error.interceptor.js';
import { LocalNonHttpErrorFilter, NonHttpErrorFilter } from '../errors/non-http-error.filter.js';
import { applyDecorator, moveEnhancerFirst } from '../decorators/enhancers.js';

const interceptor = new LockErrorInterceptor(false);
const filter = new NonHttpErrorFilter();
const localFilter = new LocalNonHttpErrorFilter();

/** Has callers of a locked handler, or of all handlers of a class, told what happened in the form of their transport. */
export function addErrorHandling(target: object, property?: string | symbol, descriptor?: PropertyDescriptor): void {
  applyDecorator(UseFilters(filter), target, property, descriptor);
  applyDecorator(UseInterceptors(interceptor), target, property, descriptor);
  moveEnhancerFirst((descriptor?.value as object | undefined) ?? target, interceptor);
}

/**
 * The same for a class whose handlers are not locked, but may call what is. Gateways have no global filters, nor have the
 * microservices of a hybrid application. Filters that the class has itself are asked before ours.
 */
export function addFallbackErrorHandling(type: object): void {
  applyDecorator(UseFilters(localFilter), type);
  applyDecorator(UseInterceptors(interceptor), type);
  moveEnhancerFirst(type, localFilter);
  moveEnhancerFirst(type, interceptor);
}
