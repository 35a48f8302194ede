import { jest } from '@jest/globals';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import { type ArgumentsHost, Catch, ConflictException, HttpException, Logger, type Type } from '@nestjs/common';
import { APP_FILTER, BaseExceptionFilter, HttpAdapterHost } from '@nestjs/core';
import { Args, GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { RpcException } from '@nestjs/microservices';
import * as library from 'nestjs-locked';
import request from 'supertest';
import { allowWarnings } from '../../support/allow-warnings.js';
import { createFailures, FAILURES, startFailingWorker } from '../../support/gateway/failures.js';
import {
  type GatewayOptions,
  getLocalResponses,
  getResponses,
  PLATFORMS,
  REMOTE_FILTER,
  startGateway,
} from '../../support/gateway/gateway.js';
import { createController, startWorker, type Worker } from '../../support/gateway/worker.js';

// The gRPC server of NestJS 10 calls a deprecated method.
allowWarnings(/^DeprecationWarning Calling start\(\) is no longer necessary/);

const { LockBusyError, LockError, RemoteLockErrorFilter } = library;
const TRANSPORTS = ['TCP', 'gRPC'] as const;
const CATCH_ALL_STATUS = 418;

const caught: unknown[] = [];
let workers: Record<(typeof TRANSPORTS)[number], Worker>;

@Catch()
class CatchAll extends BaseExceptionFilter {
  constructor(adapterHost: HttpAdapterHost) {
    super(adapterHost.httpAdapter);
  }

  override catch(error: unknown, host: ArgumentsHost): void {
    caught.push(error);
    super.catch(new HttpException('Caught', CATCH_ALL_STATUS), host);
  }
}

type Filter = Type<CatchAll | library.RemoteLockErrorFilter>;

const asProviders = (...filters: Filter[]): GatewayOptions => ({
  providers: filters.map((useClass) => ({ provide: APP_FILTER, useClass })),
});
const asGlobalFilters = (...filters: Filter[]): GatewayOptions => ({
  providers: [],
  prepare: (app) => app.useGlobalFilters(...filters.map((type) => new type(app.get(HttpAdapterHost)))),
});

/** Returns the error that a client receives for each failure, without gRPC's metadata, which has the time. */
function getReplies({ ship }: Worker): Promise<unknown[]> {
  const toReply = (error: unknown) => ({ ...(error as object), metadata: undefined });
  return Promise.all(FAILURES.map((failure) => ship({ failure }).catch(toReply)));
}

beforeAll(async () => {
  workers = { TCP: await startFailingWorker('TCP'), gRPC: await startFailingWorker('gRPC') };
});
afterEach(() => {
  caught.length = 0;
  jest.restoreAllMocks();
});
afterAll(async () => {
  for (const worker of Object.values(workers)) await worker[Symbol.asyncDispose]();
});

it('the workers throw every exported class of lock error', () => {
  const exported = Object.values(library).filter((value) => Object.prototype.isPrototypeOf.call(LockError, value));
  const thrown = Object.values(createFailures()).map((error) => error.constructor);
  expect(new Set(thrown)).toEqual(new Set(exported));
});

describe.each(TRANSPORTS)('RemoteLockErrorFilter with a %s worker', (transport) => {
  it.each(PLATFORMS)('gives each lock error its local response on %s, without LockModule', async (platform) => {
    const responses = await getResponses(workers[transport].ship, { platform });
    expect(responses).toEqual(await getLocalResponses());
    expect(responses[FAILURES.indexOf('busy')]).toMatchObject({ status: 409, retryAfter: '1' });
    expect(responses[FAILURES.indexOf('completed')]).toMatchObject({ status: 500, body: { completed: true } });
  });

  it.each(TRANSPORTS)('replies from a %s handler as for a local error', async (gatewayTransport) => {
    await using gateway = await startWorker(gatewayTransport, {
      controllers: [createController(workers[transport].ship)],
      providers: [REMOTE_FILTER],
    });
    expect(await getReplies(gateway)).toEqual(await getReplies(workers[gatewayTransport]));
  });

  describe.each([
    ['APP_FILTER', asProviders],
    ['useGlobalFilters()', asGlobalFilters],
  ])('registered with %s', (_name, register) => {
    it.each(PLATFORMS)('takes only lock errors from an earlier catch-all filter on %s', async (platform) => {
      const options = { platform, ...register(CatchAll, RemoteLockErrorFilter) };
      await using gateway = await startGateway(workers[transport].ship, options);
      expect(await gateway.get('busy')).toMatchObject({ status: 409, retryAfter: '1' });
      expect(await gateway.get('other')).toMatchObject({ status: CATCH_ALL_STATUS, retryAfter: undefined });
    });

    it('has no effect before a catch-all filter', async () => {
      await using gateway = await startGateway(workers[transport].ship, register(RemoteLockErrorFilter, CatchAll));
      expect(await gateway.get('busy')).toMatchObject({ status: CATCH_ALL_STATUS });
    });
  });
});

describe('RemoteLockErrorFilter', () => {
  it('replies from a GraphQL resolver as for a local error', async () => {
    @Resolver()
    class Orders {
      @Query(() => String)
      ship(@Args('failure') failure: string): Promise<unknown> {
        return workers.gRPC.ship({ failure });
      }
    }
    await using gateway = await startGateway(workers.gRPC.ship, {
      imports: [GraphQLModule.forRoot<ApolloDriverConfig>({ driver: ApolloDriver, autoSchemaFile: true })],
      providers: [Orders, REMOTE_FILTER],
    });
    for (const [failure, error] of Object.entries(createFailures())) {
      const query = `{ ship(failure: "${failure}") }`;
      const { body } = await request(gateway.server).post('/graphql').send({ query });
      const { message } = library.lockErrorToHttp(error).body;
      expect(body).toMatchObject({ errors: [{ message, extensions: error.extensions }] });
    }
  });

  it('logs that a server error came from a microservice', async () => {
    await using gateway = await startGateway(workers.TCP.ship);
    const log = jest.spyOn(Logger.prototype, 'error');
    await gateway.get('usage');
    const message = 'A microservice replied with LOCK_USAGE. See its log for the cause.';
    expect(log).toHaveBeenLastCalledWith(expect.objectContaining({ message }));
  });

  it.each<[string, unknown]>([
    ['an HttpException', new ConflictException()],
    ['a local lock error', new LockBusyError({})],
    ['a wrapped reply', new RpcException({ status: 'error', code: 'LOCK_BUSY' })],
    ['a reply with an unknown code', { status: 'error', message: 'The door is stuck.', code: 'LOCK_JAMMED' }],
    ['a gRPC error with an unknown code', { code: 10, details: 'LOCK_JAMMED: The door is stuck.' }],
    ['a gRPC error that only mentions a code', { code: 2, details: 'Failed after LOCK_BUSY: no stock' }],
    ['details without a gRPC status', { details: 'LOCK_BUSY: The door is in use.' }],
    ["another package's error with the same code", Object.assign(new Error(), { code: 'LOCK_TIMEOUT' })],
    ['a string', 'LOCK_BUSY'],
    ['null', null],
  ])("leaves %s to the application's filter, unchanged", async (_name, error) => {
    const fail = (): never => {
      throw error;
    };
    await using gateway = await startGateway(fail, asProviders(CatchAll, RemoteLockErrorFilter));
    expect(await gateway.get('other')).toMatchObject({ status: CATCH_ALL_STATUS });
    expect(caught[0]).toBe(error);
  });
});
