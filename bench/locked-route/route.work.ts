import { Controller, type ExecutionContext, Get, type ModuleMetadata, Param } from '@nestjs/common';
import { open as openSetNx } from '../adapters/raw.js';
import { type ReadStatus, serve } from '../http/serve.js';
import { acquireOrThrow } from '../support/adapter.js';
import type { RouteLock } from './names.js';

interface RouteOptions {
  readonly lock: RouteLock;
  readonly redisUrl: string;
}

/** Serves a route that locks the order in its path, and does nothing else. */
export async function serveLockedRoute({ lock, redisUrl }: RouteOptions): Promise<ReadStatus> {
  const define = { 'SET NX': defineSetNx, '@UseLock': defineUseLock, '@Locked': defineLocked }[lock];
  return await serve(await define(redisUrl));
}

function defineSetNx(redisUrl: string): ModuleMetadata {
  const setNx = openSetNx({ url: redisUrl, leaseMs: 10_000, waitMs: 15_000, retryMs: 10 });

  @Controller()
  class OrdersController {
    @Get(':id')
    async get(@Param('id') id: string): Promise<string> {
      const release = await acquireOrThrow(setNx, `order:${id}`);
      await release();
      return id;
    }
  }
  return { controllers: [OrdersController] };
}

async function defineUseLock(redisUrl: string): Promise<ModuleMetadata> {
  // The baseline's process must not load the package.
  const { formatKey, LockModule, UseLock } = await import('nestjs-locked');
  const getKey = (context: ExecutionContext) =>
    formatKey`order:${context.switchToHttp().getRequest<{ params: { id: string } }>().params.id}`;

  @Controller()
  class OrdersController {
    @Get(':id')
    @UseLock(getKey)
    get(@Param('id') id: string): Promise<string> {
      return Promise.resolve(id);
    }
  }
  return { imports: [LockModule.forRoot({ backend: redisUrl })], controllers: [OrdersController] };
}

async function defineLocked(redisUrl: string): Promise<ModuleMetadata> {
  const { Locked, LockModule } = await import('nestjs-locked');

  @Controller()
  class OrdersController {
    @Get(':id')
    @Locked('order:<id>')
    get(@Param('id') id: string): Promise<string> {
      return Promise.resolve(id);
    }
  }
  return { imports: [LockModule.forRoot({ backend: redisUrl })], controllers: [OrdersController] };
}
