// An interceptor inside `@UseLock` can answer a request before its handler has ended, or even started.
import { AsyncLocalStorage } from 'node:async_hooks';
import { request as sendRequest, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { jest } from '@jest/globals';
import {
  type CallHandler,
  Controller,
  HttpCode,
  type INestApplication,
  Logger,
  Module,
  type NestInterceptor,
  Post,
  Query,
  Req,
  RequestTimeoutException,
  Sse,
  type Type,
  UseInterceptors,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import {
  catchError,
  defer,
  from,
  lastValueFrom,
  mergeMap,
  NEVER,
  Observable,
  of,
  retry,
  Subject,
  takeUntil,
  throwError,
  timeout,
  toArray,
} from 'rxjs';
import request from 'supertest';
import { currentLease, LockModule, LockService, memory, UseLock, type UseLockOptions } from 'nestjs-locked';
import { listInterceptors } from '../../../lib/nest/metadata/contract-handler.js';
import { findSurvivors } from '../../support/collect-garbage.js';
import { Gate } from '../../support/gate.js';
import { boot, until } from '../../support/nest/application.js';
import { untilLost } from '../../support/until-lost.js';

jest.setTimeout(20_000);

const tenants = new AsyncLocalStorage<string>();
let gate: Gate;

const around = (handle: (next: CallHandler) => Observable<unknown>): NestInterceptor => ({
  intercept: (_context, next) => handle(next),
});

/** The timeout interceptor of the NestJS documentation. */
const timeOut = around((next) =>
  next.handle().pipe(
    timeout(1),
    catchError(() => throwError(() => new RequestTimeoutException())),
  ),
);
const answerEarly = around((next) => {
  next.handle().subscribe({ error: () => undefined });
  return of('accepted');
});
const passOn = around((next) => next.handle());
const withTenant = (tenant: string) => around((next) => tenants.run(tenant, () => next.handle()));

const waitFor = (wait: () => Promise<unknown>) => around((next) => from(wait()).pipe(mergeMap(() => next.handle())));

/** Like ClsInterceptor, it does not pass an unsubscribe on. */
function staySubscribed(start?: Gate): NestInterceptor {
  return around((next) => {
    const result = new Subject<unknown>();
    void Promise.resolve(start?.pass()).then(() => next.handle().subscribe(result));
    return result;
  });
}

/** Answers at once, and starts the handler when the test opens `start`. */
function startLater(start: Gate, error: (reason: unknown) => void = () => undefined): NestInterceptor {
  return around((next) => {
    void start.pass().then(() => next.handle().subscribe({ error }));
    return of('accepted');
  });
}

interface Route {
  /** The interceptors of the method, from the outermost to the innermost. */
  readonly inner: NestInterceptor[];
  readonly handle: (request: object) => unknown;
  readonly pipe?: () => unknown;
  readonly keys?: string[];
  readonly options?: UseLockOptions;
}

function defineController({ inner, handle, pipe = () => undefined, keys, options }: Route): Type {
  @Controller()
  class Orders {
    @Post()
    @HttpCode(202)
    @UseInterceptors(...inner)
    @UseLock(() => keys ?? 'order', options)
    update(@Req() incoming: object, @Query({ transform: pipe }) _query: unknown) {
      return handle(incoming);
    }
  }
  return Orders;
}

describe.each([
  ['Express', () => new ExpressAdapter()],
  ['Fastify', () => new FastifyAdapter()],
])('@UseLock on %s', (_name, createAdapter) => {
  let app: INestApplication<Server>;
  let locks: LockService;

  async function serveControllers(controllers: Type[], outer: NestInterceptor[] = []): Promise<void> {
    @Module({ imports: [LockModule.forRoot({ backend: memory() })], controllers })
    class AppModule {}

    app = await NestFactory.create(AppModule, createAdapter(), { logger: false });
    await app.useGlobalInterceptors(...outer).listen(0, '127.0.0.1');
    locks = app.get(LockService);
  }

  const serveRoute = (route: Route, outer?: NestInterceptor[]) => serveControllers([defineController(route)], outer);
  const post = (path = '/') => request(app.getHttpServer()).post(path);
  const waitUntilFree = (key = 'order') => locks.using(key, { wait: '4s' }, () => undefined);

  async function isHeld(key = 'order'): Promise<boolean> {
    const lease = await locks.tryAcquire(key);
    await lease?.release();
    return lease === undefined;
  }

  async function expectHeldUntilGateOpens(key = 'order'): Promise<void> {
    await gate.entered;
    // A wrong release would follow the handler's start within this iteration of the event loop.
    await setImmediate();
    expect(await isHeld(key)).toBe(true);
    gate.open();
    await waitUntilFree(key);
  }

  async function loseLease(): Promise<void> {
    const lease = currentLease('order');
    if (!lease.signal.aborted) void locks.revoke('order', { token: lease.token, reason: 'A test' });
    await untilLost(lease);
  }

  beforeEach(() => {
    gate = new Gate();
  });
  afterEach(async () => {
    gate.open();
    await app.close();
    jest.restoreAllMocks();
  });

  describe.each([
    ['a timeout', timeOut, 408],
    ['an early answer', answerEarly, 202],
  ])('after %s', (_ending, interceptor, status) => {
    it('loses none of ten concurrent increments', async () => {
      let [count, endedCount] = [0, 0];
      const handle = async (): Promise<void> => {
        const read = count;
        // It outlasts the timeout, and lets the next handler start if the lock allows that.
        await new Promise((resolve) => setTimeout(resolve, 20));
        count = read + 1;
        endedCount++;
      };
      await serveRoute({ inner: [interceptor], handle });

      await Promise.all(Array.from({ length: 10 }, () => post().expect(status)));
      await until(() => endedCount === 10);
      expect(count).toBe(10);
    });

    it.each([
      ['resolves', () => gate.pass()],
      ['rejects', () => gate.pass().then(() => Promise.reject(new Error('The handler has failed.')))],
    ])('answers at once, and holds the lock until the handler %s', async (_outcome, handle) => {
      await serveRoute({ inner: [interceptor], handle });
      await post().expect(status);
      await expectHeldUntilGateOpens();
    });

    it('holds the lock for a handler whose pipe is still running', async () => {
      const pipeGate = new Gate();
      await serveRoute({ inner: [interceptor], pipe: () => pipeGate.pass(), handle: () => gate.pass() });
      await post().expect(status);
      pipeGate.open();
      await expectHeldUntilGateOpens();
    });

    it('releases the lock if that pipe fails', async () => {
      const pipe = () => gate.pass().then(() => Promise.reject(new Error('The query is invalid.')));
      await serveRoute({ inner: [interceptor], pipe, handle: () => undefined });
      await post().expect(status);
      await expectHeldUntilGateOpens();
    });

    it('holds the lock until the transaction of an earlier interceptor has ended, and the handler too', async () => {
      const endOfTransaction = new Gate();
      const transaction = around((next) => from(lastValueFrom(next.handle()).finally(() => endOfTransaction.pass())));
      await serveRoute({ inner: [transaction, interceptor], handle: () => gate.pass() });

      const whileEnding = endOfTransaction.entered.then(() => isHeld()).finally(() => endOfTransaction.open());
      await post().expect(status);
      expect(await whileEnding).toBe(true);
      await expectHeldUntilGateOpens();
    });

    it('holds the lock of a class, and lets a class without a lock inherit the same method', async () => {
      class Base {
        @Post()
        @HttpCode(202)
        update(): Promise<void> {
          return gate.pass();
        }
      }

      @Controller('locked')
      @UseLock(() => 'order')
      @UseInterceptors(interceptor)
      class WithLock extends Base {}

      @Controller('unlocked')
      class WithoutLock extends Base {}

      await serveControllers([WithLock, WithoutLock]);
      await post('/locked').expect(status);
      await expectHeldUntilGateOpens();
      await locks.using('order', () => post('/unlocked').expect(202));
    });
  });

  describe('a handler that returns an Observable', () => {
    it.each([
      ['at once', (silent: Observable<never>) => silent],
      ['from a Promise', (silent: Observable<never>) => Promise.resolve(silent)],
      ['after the timeout', (silent: Observable<never>) => gate.pass().then(() => silent)],
    ])('frees its key after a timeout, if it returns a silent one %s', async (_when, toResult) => {
      const silent = new Subject<never>();
      await serveRoute({ inner: [timeOut], handle: () => toResult(silent) });
      await post().expect(408);
      gate.open();
      await waitUntilFree();
      expect(silent.observed).toBe(false);
    });

    it('holds the lock after an early answer, until the Observable ends', async () => {
      await serveRoute({ inner: [answerEarly], handle: () => defer(() => gate.pass()) });
      await post().expect(202);
      await expectHeldUntilGateOpens();
    });

    it('loses no more of the first values of a Subject than without a lock', async () => {
      const collect = around((next) => next.handle().pipe(toArray()));

      async function emitInEachMicrotask(subject: Subject<number>): Promise<void> {
        for (let value = 0; value < 30; value++) subject.next(await Promise.resolve(value));
        subject.complete();
      }

      function handle(): Promise<Subject<number>> {
        const subject = new Subject<number>();
        void emitInEachMicrotask(subject);
        return Promise.resolve(subject);
      }

      @Controller('unlocked')
      class WithoutLock {
        @Post()
        @UseInterceptors(collect)
        update(@Query({ transform: () => undefined }) _query: unknown): Promise<Subject<number>> {
          return handle();
        }
      }

      await serveControllers([defineController({ inner: [collect], handle }), WithoutLock]);
      const expected = (await post('/unlocked')).body as number[];
      expect(expected).toContain(29);
      await post().expect(202, expected);
    });
  });

  describe('an interceptor that never unsubscribes', () => {
    const awaitResult = around((next) => from(lastValueFrom(next.handle())));
    const endAtGate = () => around((next) => next.handle().pipe(takeUntil(from(gate.pass()))));

    async function serveEvents(inner: NestInterceptor[], handle: () => Observable<never>): Promise<void> {
      @Controller()
      class Events {
        @Sse()
        @UseInterceptors(...inner)
        @UseLock(() => 'order')
        watch(): Observable<never> {
          return handle();
        }
      }
      await serveControllers([Events]);
    }

    function openEvents() {
      const { port } = app.getHttpServer().address() as AddressInfo;
      const client = sendRequest({ host: '127.0.0.1', port, agent: false }, (response) => response.resume());
      return client.on('error', () => undefined).end();
    }

    describe.each([
      ['subscribes by hand', staySubscribed()],
      ['awaits the result', awaitResult],
    ])('because it %s', (_how, interceptor) => {
      it('does not keep the key of a client that has left', async () => {
        await serveEvents([interceptor], () => from(gate.pass()).pipe(mergeMap(() => NEVER)));
        const client = openEvents();
        await gate.entered;
        expect(await isHeld()).toBe(true);
        client.destroy();
        await waitUntilFree();
      });

      it('does not keep the key of a silent Observable after a timeout', async () => {
        await serveRoute({ inner: [timeOut, interceptor], handle: () => NEVER });
        await post().expect(408);
        await waitUntilFree();
      });

      it('holds the lock for a Promise after a timeout', async () => {
        await serveRoute({ inner: [timeOut, interceptor], handle: () => gate.pass() });
        await post().expect(408);
        await expectHeldUntilGateOpens();
      });

      it('still gets the result of an Observable after the release, so that its transaction can end', async () => {
        const result = new Subject<void>();
        await serveRoute({ inner: [timeOut, interceptor], handle: () => result });
        await post().expect(408);
        await waitUntilFree();
        expect(result.observed).toBe(true);
      });
    });

    it('does not keep the key after a fallback, if the timeout is listed last', async () => {
      const fallBack = around((next) => next.handle().pipe(timeout({ first: 1, with: () => of('fallback') })));
      await serveRoute({ inner: [staySubscribed(), fallBack], handle: () => NEVER });
      await post().expect(202, 'fallback');
      await waitUntilFree();
    });

    it('does not keep the key of an event stream that another interceptor has ended', async () => {
      const handle = jest.fn(() => NEVER);
      await serveEvents([endAtGate(), staySubscribed()], handle);
      openEvents();
      await until(() => handle.mock.calls.length > 0);
      await expectHeldUntilGateOpens();
    });

    it('does not keep the key of such a stream if its handler starts after the release', async () => {
      const start = new Gate();
      const handle = jest.fn(() => NEVER);
      await serveEvents([endAtGate(), staySubscribed(start)], handle);
      openEvents();
      await expectHeldUntilGateOpens();
      start.open();
      await until(() => handle.mock.calls.length > 0);
      await waitUntilFree();
    });
  });

  describe('a handler that starts after the release', () => {
    it('takes the lock again, in the context that its interceptor has chosen', async () => {
      const start = new Gate();
      const seen: unknown[] = [];
      const handle = (): Promise<void> => {
        seen.push(tenants.getStore());
        return gate.pass();
      };
      await serveRoute({ inner: [startLater(start), withTenant('acme')], handle });
      await post().expect(202);

      const lease = await locks.acquire('order');
      start.open();
      await setImmediate();
      expect(seen).toEqual([]);

      await lease.release();
      await expectHeldUntilGateOpens();
      expect(seen).toEqual(['acme']);
    });

    it('does not run if its key stays busy, and reports that to its interceptor and the log', async () => {
      const start = new Gate();
      const [handle, error] = [jest.fn(), jest.fn()];
      await serveRoute({ inner: [startLater(start, error)], handle, options: { wait: 0 } });
      await post().expect(202);

      const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
      await locks.using('order', async () => {
        start.open();
        await until(() => error.mock.calls.length + handle.mock.calls.length > 0);
      });
      expect(error.mock.calls).toMatchObject([[{ code: 'LOCK_BUSY' }]]);
      expect(handle).not.toHaveBeenCalled();
      expect(logError.mock.calls).toEqual([[expect.stringMatching(/^Orders.update did not run.*LOCK_BUSY/)]]);
    });

    it('passes its own error to the interceptor', async () => {
      const start = new Gate();
      const failure = new Error('The handler has failed.');
      const error = jest.fn();
      await serveRoute({ inner: [startLater(start, error)], handle: () => Promise.reject(failure) });
      await post().expect(202);
      start.open();
      await until(() => error.mock.calls.length > 0);
      expect(error.mock.calls).toEqual([[failure]]);
    });

    it('holds the lock for the Observable of each retry after an early answer', async () => {
      const retryWhenFree = around((next) => next.handle().pipe(retry({ count: 2, delay: () => waitUntilFree() })));
      const handle = jest.fn<() => Observable<unknown>>(() => from(gate.pass()));
      const fail = () => from(setImmediate().then(() => Promise.reject(new Error('The handler has failed.'))));
      handle.mockImplementationOnce(fail).mockImplementationOnce(fail);
      await serveRoute({ inner: [answerEarly, retryWhenFree], handle });
      await post().expect(202);
      await expectHeldUntilGateOpens();
    });

    it('lets other work run between the retries of a refused acquisition', async () => {
      jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
      const start = new Gate();
      const handle = jest.fn();
      const retryOften = around((next) => next.handle().pipe(retry(1_000)));
      await serveRoute({ inner: [startLater(start), retryOften], handle, options: { wait: 0 } });
      await post().expect(202);

      await locks.using('order', async () => {
        start.open();
        await setImmediate();
      });
      await until(() => handle.mock.calls.length > 0);
    });

    it('is not reported as failed, and so not repeated, if it succeeds after its lease is lost', async () => {
      const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
      const [start, error] = [new Gate(), jest.fn()];
      const handle = jest.fn(() => loseLease());
      await serveRoute({ inner: [startLater(start, error)], handle });
      await post().expect(202);
      start.open();

      await until(() => logError.mock.calls.length > 0);
      await setImmediate();
      expect(error).not.toHaveBeenCalled();
    });

    it('runs although no parser has read the body', async () => {
      const start = new Gate();
      const handle = jest.fn();
      await serveRoute({ inner: [startLater(start)], handle });
      // Fastify parses text, and Express does not.
      await post().type('text/plain').send('order').expect(202);
      start.open();
      await until(() => handle.mock.calls.length > 0);
    });

    it('waits for the `minHold` of its own first lease, also with `wait: 0`', async () => {
      const start = new Gate();
      const handle = jest.fn();
      await serveRoute({ inner: [startLater(start)], handle, options: { wait: 0, minHold: 500 } });
      await post().expect(202);
      start.open();
      await until(() => handle.mock.calls.length > 0);
    });
  });

  describe('an interceptor that answers outside the lock, and subscribes at once', () => {
    async function serveDelayedRoute(handle: () => unknown): Promise<void> {
      const controller = defineController({ inner: [waitFor(() => gate.pass())], handle, options: { wait: '1m' } });
      UseInterceptors(answerEarly)(controller);
      await serveControllers([controller]);
    }

    it('loses no request that waits for the lock', async () => {
      const handle = jest.fn();
      await serveDelayedRoute(handle);
      await Promise.all(Array.from({ length: 5 }, () => post().expect(202)));
      gate.open();
      await until(() => handle.mock.calls.length === 5);
    });

    it('lets the shutdown wait for a handler that has yet to start', async () => {
      const handle = jest.fn();
      await serveDelayedRoute(handle);
      await post().expect(202);
      await gate.entered;
      const closing = app.close();
      await until(() => !app.getHttpServer().listening);
      gate.open();
      await closing;
      expect(handle).toHaveBeenCalledTimes(1);
    });
  });

  it('does not drop a request whose lease is lost in an interceptor, and reports the loss', async () => {
    const handle = jest.fn();
    await serveRoute({ inner: [waitFor(loseLease)], handle });
    const { body } = await post().expect(500);
    expect(body).toMatchObject({ code: 'LOCK_LOST', completed: true });
    expect(handle).toHaveBeenCalledTimes(1);
  });

  describe('a lease that is lost while a handler outlives its timeout', () => {
    const retryOnce = around((next) => next.handle().pipe(retry(1)));

    /** The first attempt times out at the gate. The second one loses the lease of `order`, and succeeds. */
    async function serveRetriedRoute(route: Pick<Route, 'keys' | 'options'>): Promise<void> {
      const timedOut = new Subject<void>();
      const timeOutOnce = around(
        (next) =>
          new Observable((subscriber) => {
            subscriber.add(timedOut.subscribe(() => subscriber.error(new RequestTimeoutException())));
            next.handle().subscribe(subscriber);
          }),
      );
      const handle = jest.fn<() => unknown>(() => loseLease().then(() => 'done'));
      handle.mockImplementationOnce(() => {
        void setImmediate().then(() => timedOut.next());
        return gate.pass();
      });
      await serveRoute({ inner: [retryOnce, timeOutOnce], handle, ...route });
    }

    it('is reported although a retry has succeeded, and the other keys stay held', async () => {
      await serveRetriedRoute({ keys: ['cart', 'order'] });
      expect((await post()).body).toMatchObject({ code: 'LOCK_LOST' });
      await expectHeldUntilGateOpens('cart');
    });

    it("is not reported with `onLost: 'return'`, and a revoked key passes on only after the handler", async () => {
      await serveRetriedRoute({ options: { onLost: 'return' } });
      await post().expect(202, 'done');
      await expectHeldUntilGateOpens();
    });
  });

  it('frees the key of a handler that hangs after a timeout when its `maxHold` ends', async () => {
    await serveRoute({ inner: [timeOut], handle: () => gate.pass(), options: { maxHold: 500 } });
    await post().expect(408);
    await waitUntilFree();
  });

  it('adds no interceptor to a handler that has none inside its lock', async () => {
    const controller = defineController({ inner: [], handle: () => 'done' });
    UseInterceptors(passOn)(controller);
    const { update } = controller.prototype as { update: object };
    const declared = [...listInterceptors(update)];

    await serveControllers([controller]);
    await post().expect(202, 'done');
    expect(listInterceptors(update)).toEqual(declared);
  });

  it('runs a returned query builder once', async () => {
    const then = jest.fn((resolve: (rows: string) => void) => resolve('rows'));
    await serveRoute({ inner: [passOn], handle: () => ({ then }) });
    await post().expect(202, 'rows');
    expect(then).toHaveBeenCalledTimes(1);
  });

  it('does not keep a request in memory for a timer that its handler has started', async () => {
    const requests: WeakRef<object>[] = [];
    const timers: NodeJS.Timeout[] = [];
    const doNothing = (): void => undefined;
    const handle = (incoming: object): Promise<void> => {
      requests.push(new WeakRef(incoming));
      timers.push(setInterval(doNothing, 60_000));
      return Promise.resolve();
    };
    await serveRoute({ inner: [passOn], handle });

    try {
      for (let i = 0; i < 5; i++) await post().expect(202);
      // The server can keep its latest request.
      expect(await findSurvivors(requests.slice(0, -1))).toEqual([]);
    } finally {
      for (const timer of timers) clearInterval(timer);
    }
  });

  it.each([
    ['an outer interceptor', [], 'outer'],
    ['an outer interceptor, through an inner one', [passOn], 'outer'],
    ['an inner interceptor', [withTenant('inner')], 'inner'],
  ])('gives the handler the AsyncLocalStorage store of %s', async (_source, inner, tenant) => {
    await serveRoute({ inner, handle: () => tenants.getStore() }, [withTenant('outer')]);
    await post().expect(202, tenant);
  });
});

it('still refuses @UseLock on a class without handlers if that class has an interceptor', async () => {
  @UseLock(() => 'order')
  @UseInterceptors(passOn)
  class Orders {
    update(): void {
      throw new Error('It ran unlocked.');
    }
  }

  await expect(boot({ providers: [Orders] })).rejects.toThrow('These methods run without the lock of their @UseLock');
});
