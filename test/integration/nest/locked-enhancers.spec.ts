// NestJS calls a middleware or an enhancer without interceptors, so `@UseLock` would not lock it.
import type { Server } from 'node:http';
import {
  applyDecorators,
  type CallHandler,
  Controller,
  Get,
  type INestApplication,
  Injectable,
  type MiddlewareConsumer,
  Module,
  SetMetadata,
  type Type,
  UseFilters,
  UseGuards,
  UseInterceptors,
  UsePipes,
} from '@nestjs/common';
import { Mutation, Resolver } from '@nestjs/graphql';
import request from 'supertest';
import { Locked, LockService, LockUsageError, UseLock } from 'nestjs-locked';
import { serve } from '../../support/nest/application.js';

type Method = 'canActivate' | 'use' | 'intercept' | 'transform' | 'catch';

const ENHANCERS: Record<Method, (type: Type) => MethodDecorator> = {
  canActivate: UseGuards,
  use: () => applyDecorators(),
  intercept: UseInterceptors,
  transform: UsePipes,
  catch: UseFilters,
};

let app: INestApplication<Server> | undefined;

afterEach(async () => {
  await app?.close();
  app = undefined;
});

/** Defines a class that can serve as a middleware and as each enhancer, with the decorator on one of its methods. */
function defineCheck(method: Method, decorator: MethodDecorator): Type {
  @Injectable()
  class Check {
    canActivate(): Promise<boolean> {
      return Promise.resolve(true);
    }

    use(_request: unknown, _response: unknown, next: () => void): Promise<void> {
      next();
      return Promise.resolve();
    }

    intercept(_context: unknown, next: CallHandler): unknown {
      return next.handle();
    }

    transform(value: unknown): unknown {
      return value;
    }

    catch(error: unknown): never {
      throw error;
    }
  }

  const descriptor = Object.getOwnPropertyDescriptor(Check.prototype, method);
  Object.defineProperty(Check.prototype, method, Reflect.decorate([decorator], Check.prototype, method, descriptor));
  return Check;
}

/** Serves a route, for which NestJS calls the method of the class. */
function serveWith(method: Method, type: Type, ...routeDecorators: MethodDecorator[]) {
  @Controller()
  class Orders {
    @Get()
    @applyDecorators(ENHANCERS[method](type), ...routeDecorators)
    list(): string {
      return 'orders';
    }
  }

  @Module({ controllers: [Orders] })
  class OrdersModule {
    configure(consumer: MiddlewareConsumer): void {
      if (method === 'use') consumer.apply(type).forRoutes(Orders);
    }
  }

  return serve({ imports: [OrdersModule] }, (created) => (app = created));
}

describe.each([
  ['a guard', 'canActivate'],
  ['a middleware', 'use'],
  ['an interceptor', 'intercept'],
  ['a pipe', 'transform'],
  ['an exception filter', 'catch'],
] as const)('@UseLock on %s', (_kind, method) => {
  it('is refused at startup, on the method', async () => {
    const check = defineCheck(
      method,
      UseLock(() => 'order'),
    );
    const starting = serveWith(method, check);
    await expect(starting).rejects.toThrow(LockUsageError);
    await expect(starting).rejects.toThrow(`@UseLock does not work on Check.${method}: it belongs to a middleware`);
  });

  it('is refused although the method has other metadata', async () => {
    const useLock = UseLock(() => 'order');
    const trace = SetMetadata('span', 'check');
    const onClass = defineCheck(method, trace);
    useLock(onClass);

    for (const check of [defineCheck(method, applyDecorators(useLock, trace)), onClass]) {
      await expect(serveWith(method, check)).rejects.toThrow('@UseLock does not work on Check');
    }
  });

  it('is refused at startup, on the class', async () => {
    const check = defineCheck(method, applyDecorators());
    UseLock(() => 'order')(check);
    await expect(serveWith(method, check)).rejects.toThrow(
      /@UseLock does not work on Check.* Put @UseLock on the route/,
    );
  });
});

describe.each(['canActivate', 'use'] as const)('the advice of the refusal for %s()', (method) => {
  async function expectLocked(server: INestApplication<Server>): Promise<void> {
    const get = () => request(server.getHttpServer()).get('/');
    await server.get(LockService).using('order', () => get().expect(409));
    await get().expect(200, 'orders');
  }

  it('locks the request with @UseLock on the route', async () => {
    const useLock = UseLock(() => 'order', { wait: 0 });
    await expectLocked(await serveWith(method, defineCheck(method, applyDecorators()), useLock));
  });

  it('locks the method with @Locked', async () => {
    await expectLocked(await serveWith(method, defineCheck(method, Locked('order', { wait: 0 }) as MethodDecorator)));
  });
});

it('accepts a guard that inherits a locked route from the base class of a controller', async () => {
  @UseLock(() => 'order')
  class Base {
    @Get('base')
    read(): string {
      return 'base';
    }
  }

  @Injectable()
  class Guard extends Base {
    canActivate(): boolean {
      return true;
    }
  }

  const server = await serveWith('canActivate', Guard);
  await request(server.getHttpServer()).get('/').expect(200, 'orders');
});

it('accepts a guard whose base class has the lock of a controller, but no route', async () => {
  @UseLock(() => 'order')
  class Base {}

  @Injectable()
  class Guard extends Base {
    canActivate(): boolean {
      return true;
    }
  }

  @Controller()
  @UseGuards(Guard)
  class Orders extends Base {
    @Get()
    list(): string {
      return 'orders';
    }
  }

  const server = await serve({ controllers: [Orders] }, (created) => (app = created));
  await request(server.getHttpServer()).get('/').expect(200, 'orders');
});

it('accepts a guard whose base class has the lock of a provider with a handler', async () => {
  @UseLock(() => 'order')
  class Base {}

  @Injectable()
  class Guard extends Base {
    canActivate(): boolean {
      return true;
    }
  }

  @Resolver()
  class Orders extends Base {
    @Mutation(() => String)
    pay(): string {
      return 'paid';
    }
  }

  @Controller()
  @UseGuards(Guard)
  class Health {
    @Get()
    check(): string {
      return 'up';
    }
  }

  const server = await serve({ controllers: [Health], providers: [Orders] }, (created) => (app = created));
  await request(server.getHttpServer()).get('/').expect(200, 'up');
});

it('refuses a guard with other metadata that is also a provider', async () => {
  const decorator = applyDecorators(
    UseLock(() => 'order'),
    SetMetadata('span', 'check'),
  );
  const Guard = defineCheck('canActivate', decorator);

  @Controller()
  @UseGuards(Guard)
  class Orders {}

  const starting = serve({ controllers: [Orders], providers: [Guard] }, (created) => (app = created));
  await expect(starting).rejects.toThrow('@UseLock does not work on');
});
