import type { Server } from 'node:http';
import { jest } from '@jest/globals';
import {
  type ArgumentsHost,
  type CanActivate,
  Catch,
  Controller,
  type ExceptionFilter,
  Get,
  HttpException,
  HttpStatus,
  type INestApplication,
  Injectable,
  Logger,
  UseFilters,
  UseGuards,
} from '@nestjs/common';
import { APP_FILTER, HttpAdapterHost } from '@nestjs/core';
import request from 'supertest';
import {
  currentLease,
  LockBusyError,
  LockError,
  Locked,
  LockExceptionFilter,
  LockLostError,
  LockService,
  UseLock,
} from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';
import { Test } from '@nestjs/testing';
import { serve } from '../../support/nest/application.js';

/** The catch-all filter from the NestJS documentation. */
@Catch()
class AllExceptions implements ExceptionFilter {
  constructor(private readonly adapterHost: HttpAdapterHost) {}

  catch(exception: unknown, host: ArgumentsHost): void {
    const { httpAdapter } = this.adapterHost;
    const status = exception instanceof HttpException ? exception.getStatus() : HttpStatus.INTERNAL_SERVER_ERROR;
    httpAdapter.reply(host.switchToHttp().getResponse(), { custom: status }, status);
  }
}

@Catch(LockBusyError)
class BusyFilter {
  catch(error: LockBusyError, host: ArgumentsHost): void {
    host
      .switchToHttp()
      .getResponse<{ send(body: unknown): void }>()
      .send({ busy: error instanceof LockError });
  }
}

@Injectable()
class Orders {
  constructor(readonly locks: LockService) {}

  @Locked('order:7', { wait: 0 })
  pay(): Promise<string> {
    return Promise.resolve('paid');
  }
}

@Injectable()
class PayingGuard implements CanActivate {
  constructor(private readonly orders: Orders) {}

  async canActivate(): Promise<boolean> {
    return (await this.orders.pay()) !== '';
  }
}

@Controller()
class Routes {
  constructor(private readonly orders: Orders) {}

  @Get('handler')
  @Locked('order:7', { wait: 0 })
  handler(): Promise<string> {
    return Promise.resolve('paid');
  }

  @Get('use-lock')
  @UseLock(() => 'order:7', { wait: 0 })
  useLock(): string {
    return 'paid';
  }

  @Get('service')
  service(): Promise<string> {
    return this.orders.pay();
  }

  @Get('using')
  using(): Promise<string> {
    return this.orders.locks.using('order:7', { wait: 0 }, () => 'paid');
  }

  @Get('guard')
  @UseGuards(PayingGuard)
  guard(): string {
    return 'paid';
  }

  @Get('lost')
  @Locked('order:8')
  lost(): Promise<string> {
    throw new LockLostError('expired', { key: currentLease().key, backend: 'memory' });
  }

  @Get('busy-filter')
  @UseFilters(BusyFilter)
  @Locked('order:7', { wait: 0 })
  busyFilter(): Promise<string> {
    return Promise.resolve('paid');
  }
}

@Controller('filtered')
@UseFilters(AllExceptions)
class FilteredRoutes extends Routes {}

const ROUTES = ['handler', 'use-lock', 'service', 'using', 'guard'];

describe('lock errors over HTTP', () => {
  let app: INestApplication<Server>;
  const providers = [Orders, PayingGuard];
  const get = (path: string) => request(app.getHttpServer()).get(path);
  const getWhileLocked = (path: string) => app.get(LockService).using('order:7', async () => await get(path));

  afterEach(async () => {
    jest.restoreAllMocks();
    await app.close();
  });

  it("go to the application's catch-all filter: useGlobalFilters", async () => {
    app = await serve({ controllers: [Routes], providers }, (created) => {
      created.useGlobalFilters(new AllExceptions(created.get(HttpAdapterHost)));
    });
    await expectCustomFormat('/');
  });

  it("go to the application's catch-all filter: APP_FILTER", async () => {
    const filter = { provide: APP_FILTER, useClass: AllExceptions };
    app = await serve({ controllers: [Routes], providers: [...providers, filter] });
    await expectCustomFormat('/');
  });

  it("go to the controller's catch-all filter", async () => {
    app = await serve({ controllers: [FilteredRoutes], providers });
    await expectCustomFormat('/filtered/');
  });

  async function expectCustomFormat(path: string): Promise<void> {
    for (const route of ROUTES) {
      const { status, body, headers } = await getWhileLocked(path + route);
      expect([route, status, body]).toEqual([route, 409, { custom: 409 }]);
      if (route !== 'guard') expect(headers['retry-after']).toMatch(/^[1-9]\d*$/);
    }
  }

  it('are sent with their code and without the key when the application has no filter', async () => {
    app = await serve({ controllers: [Routes], providers });
    for (const route of ROUTES) {
      const { status, body } = await getWhileLocked(`/${route}`);
      const message = expect.stringMatching(/^The resource is in use\. Try again later\.$/);
      expect([route, status, body]).toEqual([route, 409, { statusCode: 409, code: 'LOCK_BUSY', message }]);
    }
    expect((await getWhileLocked('/busy-filter')).body).toEqual({ busy: true });
  });

  it('with a 5xx status are logged once with the key and backend, which the client does not see', async () => {
    const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    app = await serve({ controllers: [Routes], providers });
    const { status, body } = await get('/lost');
    expect([status, body]).toEqual([
      500,
      { statusCode: 500, code: 'LOCK_LOST', message: 'Internal Server Error', completed: false },
    ]);
    const stack = expect.stringContaining('[key "order:8", backend memory]');
    expect(logError.mock.calls).toEqual([[expect.objectContaining({ code: 'LOCK_LOST', stack })]]);
    await getWhileLocked('/service');
    expect(logError).toHaveBeenCalledTimes(1);
  });

  it('go to LockExceptionFilter if it is registered, and are logged once', async () => {
    const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    app = await serve({ controllers: [Routes], providers }, (created) => {
      created.useGlobalFilters(new LockExceptionFilter(created.get(HttpAdapterHost)));
    });
    expect((await getWhileLocked('/service')).body).toMatchObject({ statusCode: 409, code: 'LOCK_BUSY' });
    expect((await get('/lost')).body).toMatchObject({ statusCode: 500, code: 'LOCK_LOST' });
    expect(logError).toHaveBeenCalledTimes(1);
  });

  it('produce the same responses with fake locks', async () => {
    const fake = provideFakeLocks();
    const builder = Test.createTestingModule({ controllers: [Routes], providers: [...providers, ...fake.providers] });
    app = (await builder.compile()).createNestApplication<INestApplication<Server>>();
    await app.init();
    fake.busy('order:7');
    for (const route of ROUTES)
      expect((await get(`/${route}`)).body).toMatchObject({ statusCode: 409, code: 'LOCK_BUSY' });
  });
});
