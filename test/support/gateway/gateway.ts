import type { Server } from 'node:http';
import { Controller, Get, type INestApplication, Module, type ModuleMetadata, Param } from '@nestjs/common';
import { APP_FILTER, NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { LockModule, memory, RemoteLockErrorFilter } from 'nestjs-locked';
import request from 'supertest';
import { createFailingHandler, FAILURES } from './failures.js';
import type { Ship } from './worker.js';

export const PLATFORMS = ['Express', 'Fastify'] as const;
export const REMOTE_FILTER = { provide: APP_FILTER, useClass: RemoteLockErrorFilter };

export interface GatewayOptions extends Pick<ModuleMetadata, 'imports' | 'providers'> {
  readonly platform?: (typeof PLATFORMS)[number];
  readonly prepare?: (app: INestApplication) => unknown;
}

interface HttpResponse {
  readonly status: number;
  readonly retryAfter: string | undefined;
  readonly body: Record<string, unknown>;
}

interface Gateway extends AsyncDisposable {
  readonly server: Server;
  get(failure: string): Promise<HttpResponse>;
}

/** Starts an HTTP application that calls `ship`. By default, it has RemoteLockErrorFilter and no LockModule. */
export async function startGateway(ship: Ship, options: GatewayOptions = {}): Promise<Gateway> {
  const { platform, prepare, imports = [], providers = [REMOTE_FILTER] } = options;

  @Controller()
  class GatewayController {
    @Get('ship/:failure')
    ship(@Param('failure') failure: string): Promise<unknown> {
      return ship({ failure });
    }
  }

  @Module({ imports, providers, controllers: [GatewayController] })
  class GatewayModule {}

  const Adapter = platform === 'Fastify' ? FastifyAdapter : ExpressAdapter;
  const app = await NestFactory.create<INestApplication<Server>>(GatewayModule, new Adapter(), {
    logger: false,
    abortOnError: false,
  });
  prepare?.(app);
  await app.listen(0, '127.0.0.1');
  const server = app.getHttpServer();
  return {
    server,
    async get(failure) {
      const { status, headers, body } = await request(server).get(`/ship/${failure}`);
      return { status, retryAfter: headers['retry-after'], body: body as HttpResponse['body'] };
    },
    [Symbol.asyncDispose]: () => app.close(),
  };
}

/** Returns a gateway's response to each failure. */
export async function getResponses(ship: Ship, options?: GatewayOptions): Promise<HttpResponse[]> {
  await using gateway = await startGateway(ship, options);
  return await Promise.all(FAILURES.map((failure) => gateway.get(failure)));
}

/** Returns the responses of an application that throws each failure itself. */
export function getLocalResponses(): Promise<HttpResponse[]> {
  return getResponses(createFailingHandler(), { imports: [LockModule.forRoot({ backend: memory() })], providers: [] });
}
