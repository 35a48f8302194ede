import type { Server } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import {
  type CallHandler,
  Controller,
  type ExecutionContext,
  Get,
  type INestApplication,
  Module,
  type NestInterceptor,
  type Type,
  UseInterceptors,
} from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import request from 'supertest';
import { mergeMap, type Observable } from 'rxjs';
import { Locked, LockModule, memory, UseLock } from 'nestjs-locked';
import { type Hold, isBusy, type LockBackend } from 'nestjs-locked/core';

let log: string[] = [];

/** Creates an interceptor that imitates a transaction with a slow commit. It logs `name` when it commits. */
function createTransactionInterceptor(name: string): Type<NestInterceptor> {
  // NestJS 10 ignores an interceptor class without a name.
  return class TransactionInterceptor implements NestInterceptor {
    intercept(_context: ExecutionContext, next: CallHandler): Observable<unknown> {
      const commit = async (result: unknown) => {
        for (let i = 0; i < 5; i++) await setImmediate();
        log.push(name);
        return result;
      };
      return next.handle().pipe(mergeMap(commit));
    }
  };
}
const RELEASED = '— lock released —';
const logRelease = () => log.push(RELEASED);

const AppModuleInterceptor = createTransactionInterceptor('AppModule');
const LaterModuleInterceptor = createTransactionInterceptor('later module');
const ControllerInterceptor = createTransactionInterceptor('controller');
const Below = createTransactionInterceptor('below');
const Above = createTransactionInterceptor('above');

@Controller()
@UseInterceptors(ControllerInterceptor)
class Shop {
  @Get('locked')
  @UseInterceptors(Above)
  @Locked('stock')
  @UseInterceptors(Below)
  locked(): Promise<string> {
    return Promise.resolve('sold');
  }

  @Get('use-lock')
  @UseInterceptors(Above)
  @UseLock(() => 'stock')
  @UseInterceptors(Below)
  useLock(): string {
    return 'sold';
  }
}

@Controller('class')
@UseInterceptors(Above)
@UseLock(() => 'stock')
@UseInterceptors(Below)
class LockedShop {
  @Get()
  sell(): string {
    return 'sold';
  }
}

@Module({
  controllers: [Shop, LockedShop],
  providers: [{ provide: APP_INTERCEPTOR, useClass: LaterModuleInterceptor }],
})
class ShopModule {}

/** Creates a memory backend that logs each release. */
function createLoggingBackend(): LockBackend {
  const backend = memory();
  const acquire = backend.acquire.bind(backend);
  backend.acquire = async (request) => {
    const hold = await acquire(request);
    if (isBusy(hold)) return hold;
    const release: Hold['release'] = (options) => {
      logRelease();
      return hold.release(options);
    };
    return { ...hold, release };
  };
  return backend;
}

@Module({
  imports: [LockModule.forRoot({ backend: createLoggingBackend() }), ShopModule],
  providers: [{ provide: APP_INTERCEPTOR, useClass: AppModuleInterceptor }],
})
class AppModule {}

describe('the order of a lock and the interceptors around it', () => {
  let app: INestApplication<Server>;

  beforeAll(async () => {
    const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
    app = module.createNestApplication({ logger: false });
    await app.listen(0, '127.0.0.1');
  });
  afterAll(async () => {
    await app.close();
  });
  beforeEach(() => {
    log = [];
  });

  const sell = async (path: string): Promise<string[]> => {
    await request(app.getHttpServer()).get(`/${path}`).expect(200, 'sold');
    return log;
  };
  const globalInterceptors = ['later module', 'AppModule'];

  it('@Locked runs inside all interceptors, so they commit after the lock is released', async () => {
    expect(await sell('locked')).toEqual([RELEASED, 'above', 'below', 'controller', ...globalInterceptors]);
  });

  it("@UseLock runs outside its handler's interceptors, in any decorator order, and inside all others", async () => {
    expect(await sell('use-lock')).toEqual(['above', 'below', RELEASED, 'controller', ...globalInterceptors]);
  });

  it('@UseLock on a class runs outside the interceptors of that class', async () => {
    expect(await sell('class')).toEqual(['above', 'below', RELEASED, ...globalInterceptors]);
  });
});
