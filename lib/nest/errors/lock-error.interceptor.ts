import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { catchError, type Observable, throwError } from 'rxjs';
import { LockError } from '../../core/contract/errors.js';
import { getRawResponse } from '../invocation/disconnect-signal.js';
import { logLockError } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';
import { toNonHttpLockError } from './non-http-error.js';

/**
 * Sees lock errors leave handlers. Over HTTP it writes the headers and the log line, whichever filter will answer; for all
 * other transports it lets our own filters find the error.
 */
export class LockErrorInterceptor implements NestInterceptor {
  /** @param isGlobal whether it stands before all handlers of the application, as its global filters do */
  constructor(private readonly isGlobal: boolean) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const pass = (error: unknown) => (error instanceof LockError ? this.#see(error, context) : error);
    return next.handle().pipe(catchError((error: unknown) => throwError(() => pass(error))));
  }

  #see(error: LockError, context: ExecutionContext): LockError {
    const transport = context.getType<string>();
    // Gateways have global interceptors, but no global filters.
    if (transport !== 'http') return toNonHttpLockError(error, this.isGlobal && transport !== 'ws');
    logLockError(error, transport);
    const response = getRawResponse(context);
    if (response?.headersSent === false) {
      for (const [name, value] of Object.entries(lockErrorToHttp(error).headers)) response.setHeader(name, value);
    }
    return error;
  }
}
