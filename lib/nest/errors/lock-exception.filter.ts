import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import { LockError } from '../../core/contract/errors.js';
import { replyWithLockError } from './lock-error-reply.js';
import { logLockError } from './lock-error.log.js';
import { lockErrorToHttp } from './lock-error-to-http.js';

/**
 * Tells callers what happened, over HTTP, RPC, WebSocket and GraphQL, each in its own form. An application needs it only
 * where another filter of its own would answer otherwise: lock errors are HttpExceptions, and other transports are seen to.
 */
@Catch(LockError)
export class LockExceptionFilter implements ExceptionFilter<LockError> {
  constructor(private readonly adapterHost: HttpAdapterHost) {}

  catch(error: LockError, host: ArgumentsHost): unknown {
    if (host.getType() !== 'http') return replyWithLockError(error, host);
    logLockError(error, 'http');
    this.#answerHttp(error, host);
    return undefined;
  }

  #answerHttp(error: LockError, host: ArgumentsHost): void {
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
