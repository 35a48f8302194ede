import type { ServerResponse } from 'node:http';
import { type ArgumentsHost, Catch, ServiceUnavailableException } from '@nestjs/common';
import { BaseExceptionFilter } from '@nestjs/core';

export const RETRY_AFTER_SECONDS = 1;

/** Tells the client when to repeat a request that got status 503. */
@Catch(ServiceUnavailableException)
export class RetryAfterFilter extends BaseExceptionFilter {
  override catch(exception: ServiceUnavailableException, host: ArgumentsHost): void {
    host.switchToHttp().getResponse<ServerResponse>().setHeader('Retry-After', RETRY_AFTER_SECONDS);
    super.catch(exception, host);
  }
}
