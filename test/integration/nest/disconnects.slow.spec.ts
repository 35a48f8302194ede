import type { Server } from 'node:http';
import http2 from 'node:http2';
import { jest } from '@jest/globals';
import {
  All,
  type ArgumentsHost,
  type CallHandler,
  Catch,
  Controller,
  type ExecutionContext,
  type INestApplication,
  Logger,
  type MiddlewareConsumer,
  Module,
  Param,
} from '@nestjs/common';
import { BaseExceptionFilter, NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { type Observable, of } from 'rxjs';
import { LockAbortedError, Locked, LockModule, LockService, memory, UseLock } from 'nestjs-locked';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { Gate } from '../../support/gate.js';
import { until } from '../../support/nest/application.js';
import { overHttp1, overHttp2, UNANSWERED } from './cancelled-requests.js';

type Stage = 'middleware' | 'guard' | 'interceptor' | 'pipe' | 'handler';

let pausedStage: Stage | undefined;
let gate: Gate;
/** `'ran'` for each request whose handler ran, and the error of each other one. */
let outcomes: unknown[];

const pass = async (stage: Stage): Promise<void> => (stage === pausedStage ? await gate.pass() : undefined);
const pipe = { transform: (value: string) => pass('pipe').then(() => value) };
const run = (): Promise<number> => pass('handler').then(() => outcomes.push('ran'));

@Controller()
class Shop {
  @All('locked/:id')
  @Locked('item:<id>')
  locked(@Param('id', pipe) id: string): Promise<string> {
    return run().then(() => id);
  }

  @All('several-keys/:id')
  @Locked(['item:<id>', 'cart'], { wait: 0 })
  severalKeys(@Param('id', pipe) id: string): Promise<string> {
    return run().then(() => id);
  }

  @All('observable/:id')
  @Locked('item:<id>', { mode: 'shared' })
  observable(@Param('id', pipe) id: string): Observable<string> {
    outcomes.push('ran');
    return of(id);
  }

  @All('use-lock/:id')
  @UseLock(() => 'item:1')
  useLock(): Promise<number> {
    return run();
  }
}

@Catch()
class RecordingFilter extends BaseExceptionFilter {
  override catch(error: unknown, host: ArgumentsHost): void {
    outcomes.push(error);
    super.catch(error, host);
  }
}

@Module({ imports: [LockModule.forRoot({ backend: memory() })], controllers: [Shop] })
class AppModule {
  configure(consumer: MiddlewareConsumer): void {
    const middleware = (_request: unknown, _response: unknown, next: () => void) => pass('middleware').then(next);
    consumer.apply(middleware).forRoutes(Shop);
  }
}

const { NGHTTP2_CANCEL, NGHTTP2_NO_ERROR } = http2.constants;
const createHttp2Adapter = () => new FastifyAdapter({ http2: true });

describe.each([
  ['Express', () => new ExpressAdapter(), overHttp1()],
  ['Express, pipelined', () => new ExpressAdapter(), overHttp1(UNANSWERED)],
  ['Fastify', () => new FastifyAdapter(), overHttp1()],
  ['Fastify, pipelined', () => new FastifyAdapter(), overHttp1(UNANSWERED)],
  ['HTTP/2', createHttp2Adapter, overHttp2('GET', NGHTTP2_CANCEL)],
  ['HTTP/2, without an error code', createHttp2Adapter, overHttp2('GET', NGHTTP2_NO_ERROR)],
  ['HTTP/2, with HEAD', createHttp2Adapter, overHttp2('HEAD', NGHTTP2_CANCEL)],
])('a cancelled request on %s', (_name, createAdapter, send) => {
  let app: INestApplication<Server>;
  let logError: jest.SpiedFunction<Logger['error']>;

  beforeAll(async () => {
    const adapter = createAdapter();
    app = await NestFactory.create(AppModule, adapter, { logger: false });
    adapter.get('/unanswered', () => undefined);
    app.useGlobalGuards({ canActivate: () => pass('guard').then(() => true) });
    app.useGlobalInterceptors({
      intercept: (_context: ExecutionContext, next: CallHandler) => pass('interceptor').then(() => next.handle()),
    });
    app.useGlobalFilters(new RecordingFilter(adapter));
    await app.listen(0, '127.0.0.1');
  });
  afterAll(() => app.close());
  beforeEach(() => {
    [pausedStage, gate, outcomes] = [undefined, new Gate(), []];
    logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
  });
  afterEach(() => logError.mockRestore());

  async function expectAbort(): Promise<void> {
    await until(() => outcomes.length > 0);
    expect(outcomes).toEqual([expect.any(LockAbortedError)]);
    expect(logError).not.toHaveBeenCalled();
  }

  // The pipes of `@UseLock` run under its lock, and a call that holds its lock continues.
  const cases = (['middleware', 'guard', 'interceptor', 'pipe'] as const)
    .flatMap((stage) => ['locked', 'several-keys', 'observable', 'use-lock'].map((route) => [stage, route] as const))
    .filter(([stage, route]) => stage !== 'pipe' || route !== 'use-lock');

  it.each(cases)('neither runs nor is logged as an error, if it was paused in its %s: %s', async (stage, route) => {
    pausedStage = stage;
    const cancel = await send(app.getHttpServer(), `/${route}/1`);
    await gate.entered;
    await cancel();
    gate.open();
    await expectAbort();
  });

  it('continues if its handler has already started', async () => {
    pausedStage = 'handler';
    const cancel = await send(app.getHttpServer(), '/locked/1');
    await gate.entered;
    await cancel();
    gate.open();
    await app.get(LockService).using('item:1', () => expect(outcomes).toEqual(['ran']));
  });

  it.each(['locked', 'use-lock'])(
    'neither runs nor is logged as an error, if it was waiting for the lock: %s',
    async (route) => {
      const locks = app.get(LockService);
      await locks.using('item:1', async () => {
        const cancel = await send(app.getHttpServer(), `/${route}/1`);
        await until(() => getLocker(locks, 'default', 'the test')?.counts().waiting === 1);
        await cancel();
      });
      await expectAbort();
    },
  );
});
