import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { type CanActivate, type ExecutionContext, Injectable, UnauthorizedException } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import { HttpAdapterHost } from '@nestjs/core';

const hash = (text: string): Buffer => createHash('sha256').update(text).digest();

/** HTTP Basic authentication for the user `admin`, whose password is in `ADMIN_PASSWORD`. */
@Injectable()
export class AdminGuard implements CanActivate {
  private readonly expected: Buffer;

  constructor(
    config: ConfigService,
    private readonly adapterHost: HttpAdapterHost,
  ) {
    const password = config.get<string>('ADMIN_PASSWORD');
    if (!password) throw new Error('ADMIN_PASSWORD must be set.');
    this.expected = hash(`Basic ${Buffer.from(`admin:${password}`).toString('base64')}`);
  }

  canActivate(context: ExecutionContext): boolean {
    const http = context.switchToHttp();
    const { authorization = '' } = http.getRequest<IncomingMessage>().headers;
    if (timingSafeEqual(hash(authorization), this.expected)) return true;
    // This header makes the browser ask for the password.
    this.adapterHost.httpAdapter.setHeader(http.getResponse(), 'WWW-Authenticate', 'Basic realm="Locks"');
    throw new UnauthorizedException();
  }
}
