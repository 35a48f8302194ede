import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { LockError } from '../../core/contract/errors.js';
import { replyWithLockError } from './lock-error-reply.js';
import { logLockError } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';

/**
 * An exception filter that reports lock errors to HTTP, RPC, WebSocket and GraphQL clients, each in the format of its
 * transport.
 *
 * Most applications do not need it: lock errors are HttpExceptions, and LockModule already handles the other
 * transports. Use it if one of your own filters would otherwise catch lock errors, and register it after that filter:
 *
 * `app.useGlobalFilters(new YourFilter(), new LockExceptionFilter(app.get(HttpAdapterHost)))`
 */
@Catch(LockError)
export class LockExceptionFilter implements ExceptionFilter<LockError> {
  constructor(private readonly adapterHost: HttpAdapterHost) {}

  /** Sends the response for a lock error. NestJS calls this method. */
  catch(error: LockError, host: ArgumentsHost): unknown {
    if (host.getType() !== 'http') return replyWithLockError(error, host);
    logLockError(error, host);
    this.#sendHttpResponse(error, host);
    return undefined;
  }

  #sendHttpResponse(error: LockError, host: ArgumentsHost): void {
    const { httpAdapter } = this.adapterHost;
    const response: unknown = host.switchToHttp().getResponse();

    if (httpAdapter.isHeadersSent(response)) {
      httpAdapter.end(response);
      return;
    }

    const { status, headers, body } = lockErrorToHttp(error);
    for (const [name, value] of Object.entries(headers)) httpAdapter.setHeader(response, name, value);
    httpAdapter.reply(response, body, status);
  }
}
