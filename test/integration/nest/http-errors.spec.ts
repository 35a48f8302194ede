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
import { serve } from './support.js';

/** As the documentation of NestJS writes it. */
@Catch()
class AllExceptions implements ExceptionFilter {
  constructor(private readonly adapterHost: HttpAdapterHost) {}

  catch(exception: unknown, host: ArgumentsHost): void {
    const { httpAdapter } = this.adapterHost;
    const status = exception instanceof HttpException ? exception.getStatus() : HttpStatus.INTERNAL_SERVER_ERROR;
    httpAdapter.reply(host.switchToHttp().getResponse(), { own: status }, status);
  }
}

@Catch(LockBusyError)
class OfBusy {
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
class PaysFirst implements CanActivate {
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

  @Get('whole')
  @UseLock(() => 'order:7', { wait: 0 })
  whole(): string {
    return 'paid';
  }

  @Get('service')
  service(): Promise<string> {
    return this.orders.pay();
  }

  @Get('by-hand')
  byHand(): Promise<string> {
    return this.orders.locks.using('order:7', { wait: 0 }, () => 'paid');
  }

  @Get('guard')
  @UseGuards(PaysFirst)
  guard(): string {
    return 'paid';
  }

  @Get('lost')
  @Locked('order:8')
  lost(): Promise<string> {
    throw new LockLostError('expired', { key: currentLease().key, backend: 'memory' });
  }

  @Get('of-busy')
  @UseFilters(OfBusy)
  @Locked('order:7', { wait: 0 })
  ofBusy(): Promise<string> {
    return Promise.resolve('paid');
  }
}

@Controller('own')
@UseFilters(AllExceptions)
class OwnRoutes extends Routes {}

const WAYS = ['handler', 'whole', 'service', 'by-hand', 'guard'];

describe('lock errors over HTTP', () => {
  let app: INestApplication<Server>;
  const providers = [Orders, PaysFirst];
  const get = (path: string) => request(app.getHttpServer()).get(path);
  const busy = (path: string) => app.get(LockService).using('order:7', async () => await get(path));

  afterEach(async () => {
    jest.restoreAllMocks();
    await app.close();
  });

  it('are answered by the catch-all filter of the application: useGlobalFilters', async () => {
    app = await serve({ controllers: [Routes], providers }, (made) => {
      made.useGlobalFilters(new AllExceptions(made.get(HttpAdapterHost)));
    });
    await expectOwnFormat('/');
  });

  it('are answered by the catch-all filter of the application: APP_FILTER', async () => {
    const filter = { provide: APP_FILTER, useClass: AllExceptions };
    app = await serve({ controllers: [Routes], providers: [...providers, filter] });
    await expectOwnFormat('/');
  });

  it('are answered by the catch-all filter of the controller', async () => {
    app = await serve({ controllers: [OwnRoutes], providers });
    await expectOwnFormat('/own/');
  });

  async function expectOwnFormat(path: string): Promise<void> {
    for (const way of WAYS) {
      const { status, body, headers } = await busy(path + way);
      expect([way, status, body]).toEqual([way, 409, { own: 409 }]);
      if (way !== 'guard') expect(headers['retry-after']).toMatch(/^[1-9]\d*$/);
    }
  }

  it('are told by code where the application has no filter, without the key', async () => {
    app = await serve({ controllers: [Routes], providers });
    for (const way of WAYS) {
      const { status, body } = await busy(`/${way}`);
      const message = expect.stringMatching(/^The lock is held by somebody else\./);
      expect([way, status, body]).toEqual([way, 409, { statusCode: 409, code: 'LOCK_BUSY', message }]);
    }
    expect((await busy('/of-busy')).body).toEqual({ busy: true });
  });

  it('are logged once from 500 on, with key and store, and not told', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    app = await serve({ controllers: [Routes], providers });
    const { status, body } = await get('/lost');
    expect([status, body]).toEqual([500, { statusCode: 500, code: 'LOCK_LOST', message: 'Internal Server Error' }]);
    const stack = expect.stringContaining('[key "order:8", store memory]');
    expect(logged.mock.calls).toEqual([[expect.objectContaining({ code: 'LOCK_LOST', stack })]]);
    await busy('/service');
    expect(logged).toHaveBeenCalledTimes(1);
  });

  it('are answered by LockExceptionFilter where somebody has registered it, and logged once', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    app = await serve({ controllers: [Routes], providers }, (made) => {
      made.useGlobalFilters(new LockExceptionFilter(made.get(HttpAdapterHost)));
    });
    expect((await busy('/service')).body).toMatchObject({ statusCode: 409, code: 'LOCK_BUSY' });
    expect((await get('/lost')).body).toMatchObject({ statusCode: 500, code: 'LOCK_LOST' });
    expect(logged).toHaveBeenCalledTimes(1);
  });

  it('are the same with the fakes for tests', async () => {
    const fake = provideFakeLocks();
    const tested = Test.createTestingModule({ controllers: [Routes], providers: [...providers, ...fake.providers] });
    app = (await tested.compile()).createNestApplication<INestApplication<Server>>();
    await app.init();
    fake.busy('order:7');
    for (const way of WAYS) expect((await get(`/${way}`)).body).toMatchObject({ statusCode: 409, code: 'LOCK_BUSY' });
  });
});
