import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { catchError, type Observable, throwError } from 'rxjs';
import { LockError } from '../../core/contract/errors.js';
import { getRawResponse } from './raw-response.js';
import { runAsEventHandler } from '../../core/async-context/event-handler.js';
import { getDelivery } from '../messages/delivery.js';
import { markAsEventError } from '../messages/replies.js';
import { logLockError, markAsLogged } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';
import { toNonHttpLockError } from './non-http-error.js';

/**
 * Intercepts lock errors that a handler throws. For HTTP, it logs the error and sets the response headers, regardless
 * of which filter sends the response. For other transports, it tags the error so that NonHttpErrorFilter catches it. It
 * also tells a message's Delivery when the handler and its interceptors have ended, so that the message can be settled
 * (see `delivery.ts`).
 */
export class LockErrorInterceptor implements NestInterceptor {
  /**
   * @param isGlobal whether this is the global instance. A handler that runs global interceptors normally runs global
   * filters too.
   */
  constructor(private readonly isGlobal: boolean) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const mapError = (error: unknown) => (error instanceof LockError ? this.#handleError(error, context) : error);
    const delivery = getDelivery(context);
    const handling = delivery?.isEvent ? runAsEventHandler(() => next.handle()) : next.handle();
    const result = handling.pipe(catchError((error: unknown) => throwError(() => mapError(error))));
    return delivery?.track(result) ?? result;
  }

  #handleError(error: LockError, context: ExecutionContext): LockError {
    const transport = context.getType<string>();

    if (transport !== 'http') {
      // WebSocket gateways run global interceptors, but not global filters.
      const tagged = toNonHttpLockError(error, this.isGlobal && transport !== 'ws');
      const delivery = getDelivery(context);
      if (delivery?.isEvent) markAsEventError(tagged);
      if (delivery?.followError(error, tagged)) markAsLogged(tagged);
      return tagged;
    }

    logLockError(error, context);
    const response = getRawResponse(context);

    if (response?.headersSent === false) {
      for (const [name, value] of Object.entries(lockErrorToHttp(error).headers)) response.setHeader(name, value);
    }

    return error;
  }
}
