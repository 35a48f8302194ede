import { once } from 'node:events';
import http, { type Server } from 'node:http';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { jest } from '@jest/globals';
import {
  ConflictException,
  type CallHandler,
  Controller,
  type ExecutionContext,
  Get,
  type INestApplication,
  Injectable,
  Logger,
  type MessageEvent,
  type NestInterceptor,
  Param,
  ParseIntPipe,
  Res,
  Scope,
  Sse,
  StreamableFile,
  UseInterceptors,
} from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { interval, map, type Observable, retry, tap } from 'rxjs';
import request from 'supertest';
import {
  currentLease,
  type LockBackend,
  LockBackendError,
  Locked,
  LockModule,
  LockService,
  memory,
  UseLock,
} from 'nestjs-locked';
import type { Lockers } from '../../../lib/nest/service/lock.service.js';
import { LOCKERS } from '../../../lib/nest/service/open-lockers.js';
import { Gate } from '../../support/gate.js';
import { nextRefusal } from '../../support/nest/refusal.js';
import { IS_BEFORE_NESTJS_12 } from '../../support/nestjs-version.js';

const getOrderKey = (context: { switchToHttp(): { getRequest<T>(): T } }): string =>
  `order:${context.switchToHttp().getRequest<{ params: { id: string } }>().params.id}`;

let gate = new Gate();
const log: string[] = [];

const audits: Promise<string>[] = [];

/** Writes an audit record in the background, without delaying the response. */
@Injectable()
class Audit implements NestInterceptor {
  intercept(_context: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(tap(() => void audits.push(this.write())));
  }

  @Locked('audit', { wait: '1m' })
  async write(): Promise<string> {
    return Promise.resolve('written');
  }
}

@Controller('orders')
class Orders {
  @Get('pay/:id')
  @Locked('order:<id>', { wait: '1m' })
  async pay(@Param('id', ParseIntPipe) id: number): Promise<string> {
    if (id === 13) throw new ConflictException('sold out');
    if (id === 1) await gate.pass();
    log.push(`paid ${id}`);
    return currentLease().key;
  }

  @Locked('order:<id>', { wait: 0 })
  @Get('try/:id')
  try(@Param('id', ParseIntPipe) id: number): Promise<string> {
    return Promise.resolve(String(id));
  }

  @Get('audited/:id')
  @UseInterceptors(Audit)
  @Locked('order:<id>')
  async audited(@Param('id') id: string): Promise<string> {
    return Promise.resolve(id);
  }

  @Get('short-wait/:id')
  @Locked('order:<id>', { wait: 1 })
  shortWait(@Param('id') id: string): Promise<string> {
    return Promise.resolve(id);
  }

  @Get('use-lock/:id')
  @UseLock(getOrderKey, { wait: '1m' })
  useLock(@Param('id') id: string): string {
    log.push(`use-lock ${id}`);
    return currentLease().key;
  }

  @Get('fallback/:id')
  @UseLock(getOrderKey, { wait: 0, onBusy: (busy, context) => `${busy.code} in ${context.getHandler().name}` })
  fallback(): string {
    return 'free';
  }

  @Get('nested/:id')
  @Locked('order:<id>')
  async nested(@Param('id') id: string): Promise<string> {
    await gate.pass();
    // The client has disconnected by now.
    return await this.pay(Number(id) + 1).then((key) => String(log.push(key)));
  }

  @Get('late/:id')
  @UseLock(getOrderKey, { maxHold: 1 })
  async late(): Promise<string> {
    await waitUntilLost();
    throw new ConflictException('sold out');
  }

  @Get('partial/:id')
  @UseLock(getOrderKey, { maxHold: 1 })
  async partial(@Res() response: http.ServerResponse): Promise<void> {
    response.setHeader('Content-Type', 'text/plain').write('part');
    await waitUntilLost();
  }

  @Get('file/:id')
  @Locked('order:<id>')
  file(@Param('id') id: string): Promise<StreamableFile> {
    return Promise.resolve(new StreamableFile(createGatedStream(id)));
  }

  @Get('use-lock-file/:id')
  @UseLock(getOrderKey)
  useLockFile(@Param('id') id: string): StreamableFile {
    return new StreamableFile(createGatedStream(id));
  }

  @Get('rows/:id')
  @UseLock(getOrderKey)
  async *rows(@Param('id') id: string): AsyncGenerator<string> {
    yield id;
    // A reentrant call: the generator runs in the context of the handler's lease.
    await this.try(Number(id));
    await gate.pass();
  }

  @Get('locked-rows/:id')
  @Locked('order:<id>')
  lockedRows(@Param('id') id: string): Promise<AsyncIterable<string>> {
    return Promise.resolve(this.rows(id));
  }

  @Sse('events/:id')
  @Locked('order:<id>')
  events(@Param('id') id: string): Observable<MessageEvent> {
    return interval(1).pipe(map(() => ({ data: id })));
  }
}

@Controller({ path: 'class-lock', scope: Scope.REQUEST })
@UseLock(() => 'order:1', { wait: 0 })
class ClassLocked {
  @Get('class')
  withClassLock(): string {
    return currentLease().key;
  }

  @Get('method')
  @UseLock(() => `order:${log.push('key function called') + 1}`, { wait: 0 })
  withMethodLock(): string {
    return currentLease().key;
  }
}

/** Retries failed handlers, as applications do after a database deadlock. */
@Controller('retry')
@UseInterceptors({ intercept: (_context: ExecutionContext, next: CallHandler) => next.handle().pipe(retry(2)) })
class Retrying {
  @Get(':id')
  @UseLock(getOrderKey, { wait: 0 })
  work(): string {
    log.push('worked');
    return currentLease().key;
  }
}

async function waitUntilLost(): Promise<void> {
  const { signal } = currentLease();
  await new Promise((resolve) => {
    signal.addEventListener('abort', resolve);
  });
}

/** Creates a stream that ends when the gate opens. */
function createGatedStream(id: string): Readable {
  return Readable.from(
    (async function* () {
      yield id;
      await gate.pass();
      yield ' done';
    })(),
  );
}

describe('locks over HTTP', () => {
  let app: INestApplication<Server>;
  let locks: LockService;
  const get = (path: string) => request(app.getHttpServer()).get(path);
  const isFree = async (key: string): Promise<boolean> => {
    const lease = await locks.tryAcquire(key);
    await lease?.release();
    return lease !== undefined;
  };
  const waitUntilFree = (key: string) => locks.using(key, { wait: '4s' }, () => 'free');

  beforeAll(async () => {
    const module = await Test.createTestingModule({
      imports: [LockModule.forRoot({ backend: memory() })],
      controllers: [Orders, ClassLocked, Retrying],
    }).compile();
    app = module.createNestApplication();
    app.useLogger(false);
    await app.listen(0, '127.0.0.1');
    locks = app.get(LockService);
  });
  afterAll(() => app.close());
  beforeEach(() => {
    gate = new Gate();
    log.length = 0;
  });

  /** Sends a request with a plain HTTP client, so that the test can disconnect it. */
  const openRequest = (path: string): http.ClientRequest => {
    const { port } = app.getHttpServer().address() as { port: number };
    const client = http.get({ host: '127.0.0.1', port, path, agent: false });
    client.on('error', () => undefined);
    return client;
  };
  const waitForWaiter = async (): Promise<void> => {
    const locker = app.get<Lockers>(LOCKERS, { strict: false }).get('default');
    for (let attempt = 0; locker?.counts().waiting === 0; attempt++) {
      if (attempt > 1e5) throw new Error('No caller started to wait for a lock.');
      await new Promise(setImmediate);
    }
  };

  it('builds @Locked keys from the output of pipes, and @UseLock keys from the raw request', async () => {
    await get('/orders/pay/007').expect(200, 'order:7');
    await get('/orders/use-lock/007').expect(200, 'order:007');
  });

  it("passes on the handler's errors unchanged", async () => {
    await get('/orders/pay/13').expect(409, { statusCode: 409, message: 'sold out', error: 'Conflict' });
    await get('/orders/pay/x').expect(400);
  });

  it('responds to a busy lock or a timeout without revealing the key or the holder', async () => {
    await locks.using('order:7', async () => {
      const busy = await get('/orders/try/7')
        .expect(409)
        .expect('Retry-After', /^[1-9]\d*$/);
      expect(busy.body).toEqual({ statusCode: 409, code: 'LOCK_BUSY', message: expect.stringContaining('Try again') });
      const timedOut = await get('/orders/short-wait/7').expect(423).expect('Retry-After', '1');
      expect(timedOut.body).toMatchObject({ statusCode: 423, code: 'LOCK_TIMEOUT' });
      await get('/orders/fallback/7').expect(200, 'LOCK_BUSY in fallback');
    });
    await get('/orders/fallback/7').expect(200, 'free');
  });

  it('stops waiting when the client disconnects', async () => {
    for (const path of ['/orders/pay/1', '/orders/use-lock/1']) {
      const lease = await locks.acquire('order:1');
      const refused = nextRefusal();
      const client = openRequest(path);
      await waitForWaiter();
      client.destroy();
      expect(await refused).toBe('LOCK_ABORTED');
      await lease.release();
      await waitUntilFree('order:1');
    }
    expect(log).toEqual([]);
  });

  it('F66: keeps the lock while the handler runs, even if its client disconnects', async () => {
    const client = openRequest('/orders/pay/1');
    await gate.entered;
    const closed = new Promise((resolve) => client.once('close', resolve));
    client.destroy();
    await closed;
    // After this round trip, the server has seen the disconnect too.
    await get('/orders/try/2').expect(200);
    expect(await isFree('order:1')).toBe(false);
    gate.open();
    await waitUntilFree('order:1');
    expect(log).toEqual(['paid 1']);
  });

  it('acquires the lock for each attempt when an interceptor retries', async () => {
    await locks.using('order:5', async () => {
      await get('/retry/5').expect(409);
    });
    expect(log).toEqual([]);
    await get('/retry/5').expect(200, 'order:5');
  });

  if (IS_BEFORE_NESTJS_12) {
    it.each(['rows', 'locked-rows'])(
      'releases the lock of a generator, which NestJS 11 never reads: %s',
      async (path) => {
        await get(`/orders/${path}/6`).expect(200, {});
        await waitUntilFree('order:6');
      },
    );
  } else {
    it.each(['rows', 'locked-rows'])(
      'keeps the lock while a generator is being read or is still running: %s',
      async (path) => {
        const read = get(`/orders/${path}/6`).then(({ text }) => text);
        await gate.entered;
        expect(await isFree('order:6')).toBe(false);
        gate.open();
        expect(await read).toContain('6');
        await waitUntilFree('order:6');

        gate = new Gate();
        const client = openRequest(`/orders/${path}/6`);
        await gate.entered;
        const closed = new Promise((resolve) => client.once('close', resolve));
        client.destroy();
        await closed;
        // After this round trip, the server has seen the disconnect too.
        await get('/orders/try/2').expect(200);
        expect(await isFree('order:6')).toBe(false);
        gate.open();
        await waitUntilFree('order:6');
      },
    );
  }

  it('lets an interceptor wait for its own lock after the response has ended', async () => {
    const lease = await locks.acquire('audit');
    await get('/orders/audited/3').expect(200);
    // After this round trip, the server has seen the first response close.
    await get('/orders/try/2').expect(200);
    await lease.release();
    expect(await audits.pop()).toBe('written');
  });

  it('lets a running handler wait for another lock, even if its client has disconnected', async () => {
    const lease = await locks.acquire('order:4');
    const client = openRequest('/orders/nested/3');
    await gate.entered;
    const closed = new Promise((resolve) => client.once('close', resolve));
    client.destroy();
    await closed;
    await get('/orders/try/2').expect(200);
    gate.open();
    await waitForWaiter();
    await lease.release();
    await waitUntilFree('order:3');
    expect(log).toEqual(['paid 4', 'order:4']);
  });

  it("lets a handler finish after its lease is lost, and prefers the handler's error", async () => {
    await get('/orders/late/5').expect(409, { statusCode: 409, message: 'sold out', error: 'Conflict' });
  });

  it('writes no error body when the response has already started', async () => {
    const log = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
    const [response] = (await once(openRequest('/orders/partial/6'), 'response')) as [http.IncomingMessage];
    const [body] = (await once(response, 'data')) as [Buffer];
    expect(String(body)).toBe('part');
    // NestJS 12 aborts the response, so that the client does not mistake it for a complete one. NestJS 11 ends it.
    if (IS_BEFORE_NESTJS_12) expect(await text(response)).toBe('');
    else await expect(text(response)).rejects.toThrow('aborted');
    expect(log.mock.calls).toEqual([[expect.objectContaining({ code: 'LOCK_LOST' })]]);
    log.mockRestore();
  });

  it.each(['file', 'use-lock-file'])('keeps the lock until a stream has ended: %s', async (route) => {
    const reply = get(`/orders/${route}/1`).then(({ body }) => String(body as Buffer));
    await gate.entered;
    expect(await isFree('order:1')).toBe(false);
    gate.open();
    expect(await reply).toBe('1 done');
    await waitUntilFree('order:1');

    gate = new Gate();
    const client = openRequest(`/orders/${route}/1`);
    await gate.entered;
    client.destroy();
    gate.open();
    await waitUntilFree('order:1');
  });

  it('keeps the lock for server-sent events until the client disconnects', async () => {
    const client = openRequest('/orders/events/1');
    await new Promise<void>((resolve) => {
      client.once('response', (response) =>
        response.on('data', (chunk: Buffer) => {
          if (chunk.includes('data: 1')) resolve();
        }),
      );
    });
    expect(await isFree('order:1')).toBe(false);
    client.destroy();
    await waitUntilFree('order:1');
  });

  it("applies a class's @UseLock to its handlers, unless a handler has its own, which replaces it", async () => {
    await get('/class-lock/class').expect(200, 'order:1');
    await get('/class-lock/method').expect(200, 'order:2');
    expect(log).toEqual(['key function called']);
    log.length = 0;
    await locks.using('order:1', async () => {
      await get('/class-lock/class').expect(409);
      await get('/class-lock/method').expect(200, 'order:2');
    });
  });

  it("rejects `onBusy: 'skip'` on a route at startup", async () => {
    @Controller()
    class Skips {
      @Locked('a', { onBusy: 'skip' })
      @Get()
      locked(): Promise<string | undefined> {
        return Promise.resolve('');
      }
    }
    @Controller()
    class SkipsToo {
      @UseLock(() => 'a', { onBusy: 'skip' })
      @Get()
      useLock(): string {
        return '';
      }
    }
    @Controller()
    @UseLock(() => 'a', { onBusy: 'skip' })
    class SkipsAll {
      @Get()
      all(): string {
        return '';
      }
    }
    for (const [controller, name] of [
      [Skips, 'Skips.locked'],
      [SkipsToo, 'SkipsToo.useLock'],
      [SkipsAll, 'SkipsAll.all'],
    ] as const) {
      const imports = [LockModule.forRoot({ backend: memory() })];
      const module = await Test.createTestingModule({ imports, controllers: [controller] }).compile();
      await expect(module.init()).rejects.toThrow(`of ${name} must not be 'skip': it is an HTTP route`);
    }
  });

  it('hides the details of a backend error from the client', async () => {
    const backend: LockBackend = {
      name: 'broken',
      waits: false,
      maxTurns: 1,
      acquire: () => Promise.reject(new LockBackendError('10.0.0.7 is down', { outcome: 'not-applied' })),
      abandon: () => Promise.resolve(),
      ping: () => Promise.resolve(),
    };
    const imports = [LockModule.forRoot({ backend })];
    const module = await Test.createTestingModule({ imports, controllers: [Orders] }).compile();
    const broken = module.createNestApplication<INestApplication<Server>>({ logger: false });
    await broken.init();
    const body = { statusCode: 503, code: 'LOCK_BACKEND', message: 'Service Unavailable' };
    const reply = await request(broken.getHttpServer()).get('/orders/try/7').expect(503, body);
    expect(reply.headers).not.toHaveProperty('retry-after');
    await broken.close();
  });
});
