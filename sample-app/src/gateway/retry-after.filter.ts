import type { ServerResponse } from 'node:http';
import { type ArgumentsHost, Catch, ServiceUnavailableException } from '@nestjs/common';
import { BaseExceptionFilter } from '@nestjs/core';

/** Tells the client to repeat a request that got status 503 after one second. */
@Catch(ServiceUnavailableException)
export class RetryAfterFilter extends BaseExceptionFilter {
  override catch(exception: ServiceUnavailableException, host: ArgumentsHost): void {
    host.switchToHttp().getResponse<ServerResponse>().setHeader('Retry-After', '1');
    super.catch(exception, host);
  }
}
