// Locked routes, the exception filters and the dashboard, over HTTP.
import { deepEqual, equal } from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import {
  type CallHandler,
  type CanActivate,
  Controller,
  type ExecutionContext,
  Get,
  HttpCode,
  Module,
  type NestInterceptor,
  Param,
  Post,
  UseInterceptors,
} from '@nestjs/common';
import { HttpAdapterHost, NestFactory } from '@nestjs/core';
import {
  currentLease,
  formatKey,
  Locked,
  LockExceptionFilter,
  LockModule,
  LockService,
  RemoteLockErrorFilter,
  UseLock,
} from 'nestjs-locked';
import { LockDashboardModule } from 'nestjs-locked/dashboard';
import { type Observable, of, throwError } from 'rxjs';
import { MEMORY_URL, NEST_OPTIONS, poll } from './support.js';

function getOrderKey(context: ExecutionContext): string {
  return formatKey`order:${context.switchToHttp().getRequest<{ params: { id: string } }>().params.id}`;
}

/** Answers at once, and stays subscribed to the handler. */
class AcceptInterceptor implements NestInterceptor {
  intercept(_context: ExecutionContext, next: CallHandler): Observable<string> {
    next.handle().subscribe();
    return of('accepted');
  }
}

@Controller('orders')
class OrdersController {
  readonly paid: string[] = [];

  @Get(':id')
  @UseLock(getOrderKey, { wait: 0 })
  read(): string {
    return currentLease().key;
  }

  @Get(':id/invoice')
  @Locked('order:<id>', { wait: '20ms' })
  async readInvoice(@Param('id') id: string): Promise<string> {
    return `invoice ${id}`;
  }

  @Post(':id/payments')
  @HttpCode(202)
  @UseInterceptors(AcceptInterceptor)
  @Locked('order:<id>')
  async pay(@Param('id') id: string): Promise<void> {
    this.paid.push(id);
  }
}

class AdminGuard implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    return context.switchToHttp().getRequest<IncomingMessage>().headers['x-role'] === 'admin';
  }
}

@Module({
  imports: [
    LockModule.forRoot({ backend: MEMORY_URL }),
    LockDashboardModule.forRoot({ guards: [AdminGuard], allowRevoke: true }),
  ],
  controllers: [OrdersController],
})
class ShopModule {}

@Controller()
class GatewayController {
  /** Imitates `client.send()` with the documented reply of a busy worker. */
  @Get()
  cancel(): Observable<never> {
    return throwError(() => ({ status: 'error', message: 'The resource is busy.', code: 'LOCK_BUSY' }));
  }
}

@Module({ controllers: [GatewayController] })
class GatewayModule {}

async function get(url: string, headers: Record<string, string> = {}) {
  const response = await fetch(url, { headers });
  return { status: response.status, canRetry: response.headers.has('retry-after'), text: await response.text() };
}

export async function useHttp(): Promise<void> {
  await useShop();
  await useGateway();
}

async function useShop(): Promise<void> {
  const app = await NestFactory.create(ShopModule, NEST_OPTIONS);
  app.useGlobalFilters(new LockExceptionFilter(app.get(HttpAdapterHost)));
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();

  equal((await get(`${url}/orders/7`)).text, 'order:7');
  equal((await get(`${url}/orders/7/invoice`)).text, 'invoice 7');

  const lease = await app.get(LockService).acquire('order:7');
  const [busy, timedOut] = [await get(`${url}/orders/7`), await get(`${url}/orders/7/invoice`)];
  deepEqual([busy.status, busy.canRetry, timedOut.status, timedOut.canRetry], [409, true, 423, true]);

  // A handler keeps waiting after an early success.
  const { paid } = app.get(OrdersController);
  const accepted = await fetch(`${url}/orders/7/payments`, { method: 'POST' });
  deepEqual([accepted.status, await accepted.text(), paid], [202, 'accepted', []]);
  await lease.release();
  equal(await poll('the payment', () => paid[0]), '7');

  equal((await get(`${url}/locks`, { 'x-role': 'admin' })).status, 200);
  equal((await get(`${url}/locks`, { 'x-role': 'guest' })).status, 403);
  await app.close();
}

async function useGateway(): Promise<void> {
  const app = await NestFactory.create(GatewayModule, NEST_OPTIONS);
  app.useGlobalFilters(new RemoteLockErrorFilter(app.get(HttpAdapterHost)));
  await app.listen(0, '127.0.0.1');

  const { status, canRetry } = await get(await app.getUrl());
  deepEqual([status, canRetry], [409, true]);
  await app.close();
}
