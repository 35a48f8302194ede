import { once } from 'node:events';
import http, { type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import http2 from 'node:http2';
import { jest } from '@jest/globals';
import {
  All,
  Body,
  type CallHandler,
  Controller,
  type ExecutionContext,
  type INestApplication,
  Injectable,
  Logger,
  Module,
  Next,
  Post,
  Res,
  type Type,
  UseGuards,
  UseInterceptors,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { type Observable, of } from 'rxjs';
import { Locked, Locker, LockModule, LockService, UseLock } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { Gate } from '../../support/gate.js';
import { until, wrapMethod } from '../../support/nest/application.js';
import { RedisKeyspace } from '../../support/servers/redis-keyspace.js';
import { startServer } from '../../support/servers/start-server.js';
import { tracing } from './tracing.js';

interface Request {
  readonly headers: Readonly<Record<string, string | undefined>>;
}

let guardGate: Gate;
let handlerGate: Gate;
let guardedCount: number;
/** The names of the requests whose handler has started. */
let started: string[];
/** The response of the latest request that has reached the guard. */
let response: ServerResponse;

const guard = {
  async canActivate(context: ExecutionContext): Promise<boolean> {
    const reply = context.switchToHttp().getResponse<ServerResponse & { raw?: ServerResponse }>();
    response = reply.raw ?? reply;
    guardedCount++;
    await guardGate.pass();
    return true;
  },
};

/** Answers at once if the request asks for that, and lets the handler go on in the background. */
const answerEarly = {
  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (!context.switchToHttp().getRequest<Request>().headers['prefer']) return next.handle();
    next.handle().subscribe({ error: () => started.push('failed') });
    return of('accepted');
  },
};

async function run(name = 'no body'): Promise<void> {
  started.push(name);
  await handlerGate.pass();
}

@Injectable()
class Payments {
  @Locked('order')
  async record(name: string): Promise<void> {
    await run(name);
  }
}

@Controller()
@UseGuards(guard)
@UseInterceptors(answerEarly)
class Hooks {
  constructor(private readonly payments: Payments) {}

  @All('locked')
  @Locked('order')
  async locked(@Body('name') name?: string): Promise<void> {
    await run(name);
  }

  @All('use-lock')
  @UseLock(() => 'order')
  async useLock(@Body('name') name?: string): Promise<void> {
    await run(name);
  }

  @Post('several-keys')
  @Locked(['order', 'cart'])
  async severalKeys(@Body('name') name: string): Promise<void> {
    await run(name);
  }

  @Post('semaphore')
  @Locked('order', { permits: 1 })
  async semaphore(@Body('name') name: string): Promise<void> {
    await run(name);
  }

  @Post('reader')
  @Locked('order', { mode: 'shared' })
  async reader(@Body('name') name: string): Promise<void> {
    await run(name);
  }

  @Post('observable')
  @Locked('order')
  observable(@Body('name') name: string): Observable<number> {
    return of(started.push(name));
  }

  @Post('service-with-res')
  async serviceWithResponse(@Body('name') name: string, @Res({ passthrough: true }) _response: unknown): Promise<void> {
    await this.payments.record(name);
  }

  @Post('service')
  async service(@Body('name') name: string): Promise<void> {
    await this.payments.record(name);
  }
}

/** Replaces the method with one that has another name, and keeps its metadata. */
const wrapWithMetadata: MethodDecorator = (target, property, descriptor) => {
  const method = descriptor.value as object;
  wrapMethod(target, property, descriptor);
  for (const key of Reflect.getMetadataKeys(method) as unknown[]) {
    Reflect.defineMetadata(key, Reflect.getMetadata(key, method), descriptor.value as object);
  }
};

/** Waits for the end of the response, as a proxy does. If that event has passed, it waits until the test ends. */
async function runUntilClosed(): Promise<void> {
  started.push('sent');
  await Promise.race([once(response, 'close'), handlerGate.opened]);
}

/** Creates handlers that receive the response, and one that does not. */
function createProxyController(path: string, lock: MethodDecorator): Type {
  class Base {
    @Post('inherited')
    @lock
    @wrapMethod
    async inherited(@Res() _response: unknown): Promise<void> {
      await runUntilClosed();
    }
  }

  @Controller(path)
  @UseGuards(guard)
  class Proxies extends Base {
    constructor() {
      super();
      this.traced = (tracing.instanceDecorator(this) as this).traced;
    }

    @Post('res')
    @lock
    async res(@Res() _response: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('passthrough')
    @lock
    async passthrough(@Res({ passthrough: true }) _response: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('next')
    @lock
    async next(@Next() _next: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('wrapped-below')
    @lock
    @wrapMethod
    async wrappedBelow(@Res() _response: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('wrapped-above')
    @wrapWithMetadata
    @lock
    async wrappedAbove(@Res() _response: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('traced')
    @lock
    async traced(@Res() _response: unknown): Promise<void> {
      await runUntilClosed();
    }

    @Post('wrapped-without-res')
    @lock
    @wrapMethod
    async wrappedWithoutResponse(@Body('name') name: string): Promise<void> {
      await run(name);
    }
  }

  return Proxies;
}

const PROXY_CONTROLLERS = [
  createProxyController('locked', Locked('order') as MethodDecorator),
  createProxyController(
    'use-lock',
    UseLock(() => 'order'),
  ),
];

interface Sent {
  /** Resolves to the status of the response. It stays pending if there is none. */
  readonly status: Promise<unknown>;
  destroy(): void;
}

type Send = (url: string, method: string, headers: Record<string, string>, body: string, isComplete: boolean) => Sent;

const overHttp1: Send = (url, method, headers, body, isComplete) => {
  const request = http.request(url, { method, headers, agent: false });
  const status = new Promise((resolve) => request.once('response', (reply) => resolve(reply.resume().statusCode)));
  // Hanging up causes an error.
  request.once('error', () => undefined)[isComplete ? 'end' : 'write'](body);
  return { status, destroy: () => request.destroy() };
};

const overHttp2: Send = (url, method, headers, body, isComplete) => {
  const { origin, pathname } = new URL(url);
  const session = http2.connect(origin);
  const endStream = body === '';
  const request = session.request({ ':method': method, ':path': pathname, ...headers }, { endStream });
  const status = new Promise((resolve) => request.once('response', (reply) => resolve(reply[':status'])));
  request.resume().once('close', () => session.close());
  if (!endStream) request[isComplete ? 'end' : 'write'](body);
  return { status, destroy: () => session.destroy() };
};

/** Leaves a text body to the handler, as Express does. */
function withRawText<Adapter extends { getInstance(): unknown }>(adapter: Adapter): Adapter {
  const fastify = adapter.getInstance() as { addContentTypeParser(type: string, parse: unknown): void };
  fastify.addContentTypeParser('text/csv', () => Promise.resolve({}));
  return adapter;
}

let server: Awaited<ReturnType<typeof startServer>>;
let keyspace: RedisKeyspace;
const createBackend = () => redis(keyspace.options);

beforeAll(async () => {
  server = await startServer('redis');
  keyspace = await RedisKeyspace.create(server.url);
});
afterAll(async () => {
  await keyspace.remove();
  await server.stop();
});
beforeEach(() => {
  [guardGate, handlerGate, guardedCount, started] = [new Gate(), new Gate(), 0, []];
});

function createRootModule(): Type {
  @Module({
    imports: [LockModule.forRoot({ backend: createBackend() })],
    controllers: [Hooks, ...PROXY_CONTROLLERS],
    providers: [Payments],
  })
  class AppModule {}

  return AppModule;
}

describe.each([
  ['Express', () => new ExpressAdapter(), overHttp1],
  ['Fastify', () => withRawText(new FastifyAdapter()), overHttp1],
  ['HTTP/2', () => withRawText(new FastifyAdapter({ http2: true })), overHttp2],
])('a request on %s', (_name, createAdapter, sendOver) => {
  const DROPPED = expect.stringMatching(/^A request was not handled.* "order"\. .*lock a method of a service/);
  let app: INestApplication<Server>;
  let url: string;
  let locks: LockService;
  let otherProcess: Locker;
  let lines: unknown[];

  beforeEach(async () => {
    lines = [];
    app = await NestFactory.create(createRootModule(), createAdapter(), { logger: false });
    // The whole body arrives before its parser starts, as it does behind a session store.
    app.use((request: IncomingMessage, _response: unknown, next: () => void) => {
      if (request.headers['x-delay']) void until(() => request.complete).then(() => next());
      else next();
    });
    await app.listen(0, '127.0.0.1');
    [url, locks, otherProcess] = [await app.getUrl(), app.get(LockService), new Locker(createBackend())];

    for (const level of ['warn', 'error'] as const) {
      jest.spyOn(Logger.prototype, level).mockImplementation((line: unknown) => void lines.push(line));
    }
  });
  afterEach(async () => {
    guardGate.open();
    handlerGate.open();
    await otherProcess.close();
    await app.close();
    jest.restoreAllMocks();
  });

  /** Resolves when the request has reached the guard. */
  async function send(route: string, { name = 'sent', method = 'POST', headers = {}, isComplete = true } = {}) {
    const count = guardedCount;
    const body = name && JSON.stringify({ name });
    const allHeaders = { ...(body && { 'content-type': 'application/json' }), ...headers };
    const { status, destroy } = sendOver(`${url}/${route}`, method, allHeaders, body, isComplete);
    await until(() => guardedCount > count);
    const closed = once(response, 'close');
    return { status, closed, hangUp: () => (destroy(), closed) };
  }

  const countWaiters = () => getLocker(locks, 'default', 'the test')?.counts().waiting;
  const waitForOutcome = () => until(() => started.length + lines.length > 0);

  describe.each(['locked', 'use-lock', 'several-keys', 'semaphore', 'reader'])('to the route %s', (route) => {
    it('runs on a free key, although its sender has hung up during a guard', async () => {
      await (await send(route)).hangUp();
      guardGate.open();
      await waitForOutcome();
      expect([started, lines]).toEqual([['sent'], []]);
      expect(await otherProcess.tryAcquire('order')).toBeUndefined();
    });

    it('is dropped with a warning if its sender has hung up, and another process has the key', async () => {
      await otherProcess.using('order', async () => {
        await (await send(route)).hangUp();
        guardGate.open();
        await waitForOutcome();
      });
      expect([started, lines, countWaiters()]).toEqual([[], [DROPPED], 0]);
    });
  });

  describe.each(['locked', 'use-lock'])('with %s', (route) => {
    it.each(['POST', 'DELETE'])('runs as a %s without a body, although its sender has hung up', async (method) => {
      await (await send(route, { method, name: '' })).hangUp();
      guardGate.open();
      await waitForOutcome();
      expect([started, lines]).toEqual([['no body'], []]);
    });

    it.each(['res', 'passthrough', 'next', 'wrapped-below', 'wrapped-above', 'traced', 'inherited'])(
      'does not start a handler that receives the response if its client has left: %s',
      async (handler) => {
        await (await send(`${route}/${handler}`)).hangUp();
        guardGate.open();
        await waitForOutcome();
        expect([started, lines]).toEqual([[], [DROPPED]]);
        expect(await otherProcess.using('order', () => 'free')).toBe('free');
      },
    );

    it('keeps the lock of a handler with @Res() until its client leaves', async () => {
      guardGate.open();
      const { hangUp } = await send(`${route}/res`);
      await waitForOutcome();
      expect(await otherProcess.tryAcquire('order')).toBeUndefined();
      await hangUp();
      expect(await otherProcess.using('order', () => 'free')).toBe('free');
      expect([started, lines]).toEqual([['sent'], []]);
    });

    it('runs a wrapped handler without @Res(), although its sender has hung up', async () => {
      await (await send(`${route}/wrapped-without-res`)).hangUp();
      guardGate.open();
      await waitForOutcome();
      expect([started, lines]).toEqual([['sent'], []]);
    });

    it('keeps waiting for a busy key after an early successful response', async () => {
      await otherProcess.using('order', async () => {
        const { status, closed } = await send(route, { headers: { prefer: 'respond-async' } });
        guardGate.open();
        expect(await status).toBeLessThan(300);
        await closed;
      });
      await waitForOutcome();
      expect([started, lines]).toEqual([['sent'], []]);
    });

    it('runs after a successful response during a guard, as from a middleware', async () => {
      const { closed } = await send(route, { headers: { prefer: 'respond-async' } });
      response.writeHead(202).end();
      await closed;
      guardGate.open();
      await until(() => started.length > 0);
      expect(started).toEqual(['sent']);
    });

    it.each(['during the guard', 'during its wait'])(
      'runs after a success %s, behind an async middleware',
      async (when) => {
        const headers = { prefer: 'respond-async', ...(sendOver === overHttp1 && { 'x-delay': 'yes' }) };
        await otherProcess.using('order', async () => {
          const { closed } = await send(route, { headers });
          if (when === 'during the guard') response.writeHead(202).end();
          else guardGate.open();
          await closed;
          guardGate.open();
        });
        await until(() => started.length > 0);
        expect(started).toEqual(['sent']);
      },
    );

    // The handler would read an empty body, and report a success.
    it.each(['during the guard', 'during its wait'])(
      'does not run if a success %s has discarded its body',
      async (when) => {
        await otherProcess.using('order', async () => {
          const { closed } = await send(route, { headers: { prefer: 'respond-async', 'content-type': 'text/csv' } });
          if (when === 'during the guard') response.writeHead(202).end();
          else guardGate.open();
          await closed;
          guardGate.open();
        });
        await until(() => started.length > 0);
        expect(started).toEqual(['failed']);
      },
    );

    // HTTP/2 has no chunked encoding.
    if (sendOver === overHttp1) {
      it('counts an empty chunked body as unread', async () => {
        const headers = { prefer: 'respond-async', 'content-type': 'text/csv', 'transfer-encoding': 'chunked' };
        await otherProcess.using('order', async () => {
          const { closed } = await send(route, { name: '', headers });
          guardGate.open();
          await closed;
        });
        await until(() => started.length > 0);
        expect(started).toEqual(['failed']);
      });
    }

    it('does not run after a 408', async () => {
      const { status, closed } = await send(route, { headers: { prefer: 'respond-async' } });
      response.writeHead(408).end();
      expect(await status).toBe(408);
      await closed;
      guardGate.open();
      await until(() => started.length > 0);
      expect(started).toEqual(['failed']);
      expect(lines).not.toContainEqual(DROPPED);
    });

    // The handler would wait for the end of a closed stream, and so never release its lock.
    it.each([true, false])('does not run if a hang-up has lost its unread body (complete: %s)', async (isComplete) => {
      await (await send(route, { headers: { 'content-type': 'text/csv' }, isComplete })).hangUp();
      guardGate.open();
      await waitForOutcome();
      expect([started, lines]).toEqual([[], [DROPPED]]);
    });
  });

  it.each(['locked', 'use-lock', 'observable'])(
    'is dropped with a warning if its sender gives up: %s',
    async (route) => {
      guardGate.open();
      await locks.using('order', async () => {
        const { hangUp } = await send(route);
        await until(() => countWaiters() === 1);
        await hangUp();
        await waitForOutcome();
      });
      expect([started, lines]).toEqual([[], [DROPPED]]);
    },
  );

  it('leaves a trace if its handler returns an Observable, from which NestJS may unsubscribe', async () => {
    await (await send('observable')).hangUp();
    guardGate.open();
    await waitForOutcome();
    expect([[DROPPED], ['sent']]).toContainEqual([...started, ...lines]);
  });

  it.each(['locked', 'semaphore'])(
    'waits for one of 20 departed senders, and the log has two lines: %s',
    async (route) => {
      for (let index = 0; index < 20; index++) await (await send(route, { name: 'departed' })).hangUp();
      const { status } = await send(route, { name: 'live' });
      guardGate.open();
      await handlerGate.entered;
      handlerGate.open();
      expect(await status).toBeLessThan(300);
      await app.close();
      expect(started).toEqual(['departed', 'live']);
      expect(lines).toEqual([DROPPED, expect.stringMatching(/^Further requests .* after a disconnect .*: 18\.$/)]);
    },
  );

  it.each(['service', 'service-with-res'])(
    'runs in the end if the lock is on a service, although its sender gives up: %s',
    async (route) => {
      guardGate.open();
      await locks.using('order', async () => {
        const { hangUp } = await send(route);
        await until(() => countWaiters() === 1);
        await hangUp();
      });
      await waitForOutcome();
      expect([started, lines]).toEqual([['sent'], []]);
    },
  );
});

describe.each(['locked', 'use-lock'])("a request of Fastify's inject() to the route %s", (route) => {
  let app: NestFastifyApplication;

  beforeEach(async () => {
    app = await NestFactory.create<NestFastifyApplication>(createRootModule(), new FastifyAdapter(), { logger: false });
    await app.init();
    guardGate.open();
    handlerGate.open();
  });
  afterEach(() => app.close());

  it.each([
    ['with a body', { payload: { name: 'sent' } }, 'sent'],
    ['without a body', {}, 'no body'],
  ])('keeps waiting for a busy key after an early successful response: %s', async (_name, body, expected) => {
    const lease = await app.get(LockService).acquire('order');
    const reply = await app.inject({ method: 'POST', url: `/${route}`, headers: { prefer: 'respond-async' }, ...body });
    await lease.release();

    await until(() => started.length > 0);
    expect([reply.body, started]).toEqual(['accepted', [expected]]);
  });
});
