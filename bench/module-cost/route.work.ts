import {
  type CallHandler,
  Controller,
  type DynamicModule,
  type ExecutionContext,
  Get,
  type NestInterceptor,
} from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import type { Observable } from 'rxjs';
import { type ReadStatus, serve } from '../http/serve.js';

export interface RouteOptions {
  readonly redisUrl: string;
  /** Without `LockModule`, the process does not load the package. */
  readonly hasModule: boolean;
  /** Whether the application has a global interceptor of its own. */
  readonly hasInterceptor: boolean;
}

@Controller()
class EmptyController {
  @Get(':id')
  get(): string {
    return '';
  }
}

class PassThroughInterceptor implements NestInterceptor {
  intercept(_: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle();
  }
}

export async function serveEmptyRoute({ redisUrl, hasModule, hasInterceptor }: RouteOptions): Promise<ReadStatus> {
  const imports: DynamicModule[] = [];
  if (hasModule) {
    const { LockModule } = await import('nestjs-locked');
    imports.push(LockModule.forRoot({ backend: redisUrl }));
  }
  const providers = hasInterceptor ? [{ provide: APP_INTERCEPTOR, useClass: PassThroughInterceptor }] : [];
  return await serve({ imports, providers, controllers: [EmptyController] });
}
