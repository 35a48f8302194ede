import type { Server } from 'node:http';
import { applyDecorators, Controller, type INestApplication, Injectable, SetMetadata, type Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { oc } from '@orpc/contract';
import { openapi } from '@orpc/openapi';
import { implement, ORPCError } from '@orpc/server';
import { initContract } from '@ts-rest/core';
import { TsRest, TsRestHandler } from '@ts-rest/nest';
import request from 'supertest';
import { detached, LockBusyError, Locked, LockModule, memory, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { callWhileHeldAndFree, getResultOrCode } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

type Work = () => Promise<string>;

interface HandlerKind {
  readonly title: string;
  readonly decorator: MethodDecorator;
  /** Creates what the decorated method returns. */
  readonly createResult: (work: Work) => unknown;
}

const ADVICE = 'Put @Locked on a service method that the returned functions call.';

const contract = initContract();
const tsRest = contract.router({
  pay: { method: 'POST', path: '/pay', body: contract.type<unknown>(), responses: { 200: contract.type<string>() } },
});
const orpc = { pay: oc.meta(openapi({ method: 'POST', path: '/pay' })) };

function rethrowForOrpc(error: unknown): never {
  throw error instanceof LockBusyError ? new ORPCError('CONFLICT') : error;
}

const toFunction = (work: Work) => async () => ({ status: 200, body: await work() });
const toProcedure = (work: Work) => implement(orpc.pay).handler(() => work().catch(rethrowForOrpc));

async function loadOrpc(): Promise<{ route: HandlerKind; routers: HandlerKind[] }> {
  const { Implement } = await import('@orpc/nest');
  return {
    route: { title: 'an oRPC procedure', decorator: Implement(orpc.pay) as MethodDecorator, createResult: toProcedure },
    routers: [
      {
        title: 'an oRPC router',
        decorator: Implement(orpc) as MethodDecorator,
        createResult: (work) => ({ pay: toProcedure(work) }),
      },
      {
        title: 'a nested oRPC router',
        decorator: Implement({ orders: orpc }) as MethodDecorator,
        createResult: (work) => ({ orders: { pay: toProcedure(work) } }),
      },
    ],
  };
}

/** `@orpc/nest` requires NestJS 11, and does not load on NestJS 10. */
const ORPC = IS_NESTJS_10 ? undefined : await loadOrpc();

const TS_REST_ROUTE: HandlerKind = {
  title: 'a ts-rest route',
  decorator: TsRestHandler(tsRest.pay),
  createResult: toFunction,
};
const TS_REST_ROUTER: HandlerKind = {
  title: 'a ts-rest router',
  decorator: TsRestHandler(tsRest),
  createResult: (work) => ({ pay: toFunction(work) }),
};
const ROUTES = ORPC ? [TS_REST_ROUTE, ORPC.route] : [TS_REST_ROUTE];
const ROUTERS = [TS_REST_ROUTER, ...(ORPC?.routers ?? [])];

const locked = Locked('order', { wait: 0 }) as MethodDecorator;
const useLock = UseLock(() => 'order', { wait: 0 });
const metadata = SetMetadata('isPublic', true);
const warnings = captureWarnings();
let app: INestApplication<Server>;

/** Reports whether the lock keeps another caller out while the work runs. */
async function probe(): Promise<string> {
  const result = await detached(() => getResultOrCode(() => app.get(Payments).enter()));
  return result === 'LOCK_BUSY' ? 'held' : 'free';
}

@Injectable()
class Payments {
  @Locked('order', { wait: 0 })
  async enter(): Promise<void> {}

  @Locked('order', { wait: 0 })
  pay(): Promise<string> {
    return probe();
  }
}

/** The decorators are listed from top to bottom. */
function createController(decorators: MethodDecorator[], result: unknown): Type<object> {
  @Controller()
  class Orders {
    @applyDecorators(...[...decorators].reverse())
    handle(): Promise<unknown> {
      return Promise.resolve(result);
    }
  }
  return Orders;
}

async function start(controller: Type, allow: string[] = []): Promise<void> {
  const imports = [LockModule.forRoot({ backend: memory(), strict: { allow } })];
  const module = await Test.createTestingModule({
    imports,
    controllers: [controller],
    providers: [Payments],
  }).compile();
  app = module.createNestApplication({ logger: false });
  await app.listen(0, '127.0.0.1');
}

const pay = () => request(app.getHttpServer()).post('/pay');
const getStatuses = () => callWhileHeldAndFree(app, 'order', async () => (await pay()).status);

async function expectProtection(): Promise<void> {
  expect((await pay()).text).toContain('held');
  expect(await getStatuses()).toEqual([409, 200]);
  expect(warnings).toEqual([]);
}

/** Also shows that the refusal is right: if its ID is allowed, the work runs without the lock. */
async function expectRefusal(controller: Type, name = 'Orders.handle'): Promise<void> {
  await expect(start(controller)).rejects.toThrow(`run without the lock: ${name}. ${ADVICE}`);

  await start(controller, ['module-returned-handler']);
  expect((await pay()).text).toContain('free');
  expect(warnings).toEqual([expect.stringContaining(`run without the lock: ${name}. ${ADVICE}`)]);
}

afterEach(() => app.close());

describe.each([...ROUTES, ...ROUTERS])('$title', ({ decorator, createResult }) => {
  it.each([
    ['above', [locked, decorator]],
    ['below', [decorator, locked]],
  ])('refuses @Locked %s its decorator', async (_position, decorators) => {
    await expectRefusal(createController(decorators, createResult(probe)));
  });

  it('refuses an inherited @Locked', async () => {
    @Controller()
    class Gifts extends createController([decorator, locked], createResult(probe)) {}
    await expectRefusal(Gifts, 'Gifts.handle');
  });

  it('is protected by @Locked on a service method', async () => {
    const result = createResult(() => app.get(Payments).pay());
    await start(createController([decorator], result));
    await expectProtection();
  });

  it('is protected by @UseLock on its class', async () => {
    const controller = createController([decorator], createResult(probe));
    useLock(controller);
    await start(controller);
    await expectProtection();
  });
});

describe.each(ROUTES)('@UseLock on $title', ({ decorator, createResult }) => {
  it.each([
    ['above', [useLock, decorator]],
    ['below', [decorator, useLock]],
  ])('protects the work from %s its decorator', async (_position, decorators) => {
    await start(createController(decorators, createResult(probe)));
    await expectProtection();
  });
});

describe.each(ROUTERS)('@UseLock on $title', ({ decorator, createResult }) => {
  it.each([
    ['above', [useLock, decorator]],
    ['below', [decorator, useLock]],
  ])('is refused %s its decorator, with the advice to lock a service method', async (_position, decorators) => {
    const started = start(createController(decorators, createResult(probe)));
    await expect(started).rejects.toThrow(`Orders.handle: it implements a router of ts-rest or oRPC. ${ADVICE}`);
  });

  it('protects the work from below its decorator if the method has other metadata', async () => {
    await start(createController([decorator, metadata, useLock], createResult(probe)));
    await expectProtection();
  });
});

it('refuses @UseLock above the decorator of a ts-rest router also if the method has other metadata', async () => {
  const { decorator, createResult } = TS_REST_ROUTER;
  await expectRefusal(createController([metadata, useLock, decorator], createResult(probe)));
});

if (ORPC) {
  it.each(ORPC.routers)(
    '@UseLock protects $title from above its decorator if the method has other metadata',
    async ({ decorator, createResult }) => {
      await start(createController([metadata, useLock, decorator], createResult(probe)));
      await expectProtection();
    },
  );

  it('oRPC answers a lock error with 500 unless it is rethrown as an ORPCError', async () => {
    const procedure = implement(orpc.pay).handler(() => app.get(Payments).pay());
    await start(createController([ORPC.route.decorator], procedure));
    expect(await getStatuses()).toEqual([500, 200]);
  });
}

it('does not warn about @TsRest, whose method does the work itself', async () => {
  @Controller()
  class Orders {
    // oxlint-disable-next-line typescript/no-deprecated -- Existing applications still use it.
    @TsRest(tsRest.pay)
    @Locked('order', { wait: 0 })
    async pay() {
      return { status: 200, body: await probe() };
    }
  }
  await start(Orders);
  await expectProtection();
});

it('does not warn about a locked method whose name begins that of a handler, or that returns a function', async () => {
  @Controller()
  class Orders {
    @TsRestHandler(tsRest.pay)
    pay_route() {
      return toFunction(() => this.pay());
    }

    @Locked('order', { wait: 0 })
    pay(): Promise<string> {
      return probe();
    }

    @Locked('client')
    getClient(): Promise<Work> {
      return Promise.resolve(probe);
    }
  }
  await start(Orders);
  await app.get(Orders).getClient();
  await expectProtection();
});
