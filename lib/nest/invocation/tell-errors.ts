import { UseFilters, UseInterceptors } from '@nestjs/common';
import { LockErrorInterceptor } from '../errors/lock-error.interceptor.js';
import { LocalMessageErrorFilter, MessageErrorFilter } from '../errors/message-error.filter.js';
import { decorate, putFirst } from '../decorators/enhancers.js';

const interceptor = new LockErrorInterceptor(false);
const filter = new MessageErrorFilter();
const localFilter = new LocalMessageErrorFilter();

/** Has callers of a locked handler, or of all handlers of a class, told what happened in the form of their transport. */
export function tellErrors(target: object, property?: string | symbol, descriptor?: PropertyDescriptor): void {
  decorate(UseFilters(filter), target, property, descriptor);
  decorate(UseInterceptors(interceptor), target, property, descriptor);
  putFirst((descriptor?.value as object | undefined) ?? target, interceptor);
}

/**
 * The same for a class whose handlers are not locked, but may call what is. Gateways have no global filters, nor have the
 * microservices of a hybrid application. Filters that the class has itself are asked before ours.
 */
export function tellErrorsOfServices(type: object): void {
  decorate(UseFilters(localFilter), type);
  decorate(UseInterceptors(interceptor), type);
  putFirst(type, localFilter);
  putFirst(type, interceptor);
}
