import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { Controller, Get, Injectable } from '@nestjs/common';
import PQueue from 'p-queue';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import request from 'supertest';
import { detached, Locked, LockService, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { serve, until } from '../../support/nest/application.js';

@Injectable()
class Account {
  finished = 0;

  @Locked('account')
  async hold(body: () => unknown): Promise<unknown> {
    return await body();
  }

  @Locked('account')
  async slow(): Promise<void> {
    for (let turn = 0; turn < 3; turn++) await setImmediate();
    this.finished++;
  }

  /** Ends before the next turn of the event loop. */
  @Locked('account')
  quick(): Promise<void> {
    this.finished++;
    return Promise.resolve();
  }

  @Locked('account', { reentrant: true })
  async optedIn(): Promise<void> {
    await this.slow();
  }

  @Locked('other')
  async holdOther(body: () => unknown): Promise<void> {
    await body();
  }

  @Locked('account')
  observe(): Observable<void> {
    return defer(() => this.slow());
  }

  @Locked('account')
  stream(): Promise<Readable> {
    const stream = new Readable({ read: () => undefined });
    void this.slow().then(() => stream.push(null));
    return Promise.resolve(stream);
  }
}

@Controller()
class Accounts {
  constructor(private readonly account: Account) {}

  @Get()
  @UseLock(() => 'account')
  async get(): Promise<void> {
    await this.account.slow();
  }
}

describe('the warning about a reentrant call that its holder does not wait for', () => {
  const warnings = captureWarnings();
  let app: Awaited<ReturnType<typeof serve>>;
  let account: Account;

  beforeEach(async () => {
    app = await serve({ providers: [Account], controllers: [Accounts] });
    account = app.get(Account);
  });

  afterEach(() => app.close());

  const expectWarning = (method: string): void => {
    const pattern = new RegExp(`^NESTJS_LOCKED_REENTRANCY .*joined by ${method}.*detached\\(\\).*\`reentrant: false\``);
    expect(warnings).toEqual([expect.stringMatching(pattern)]);
  };

  it("warns if another request's task on a shared p-queue joins the lease", async () => {
    const queue = new PQueue({ concurrency: 1 });
    const holder = account.hold(async () => {
      await queue.add(() => until(() => queue.size > 0));
      await until(() => account.finished === 1);
    });
    await until(() => queue.pending > 0);
    await Promise.all([holder, queue.add(() => account.slow())]);
    expectWarning('Account.slow');
  });

  it('checks no call on Bun, whose stack traces make an awaited call look unawaited', async () => {
    Object.defineProperty(process.versions, 'bun', { value: '1.5.0', configurable: true });
    try {
      await account.hold(() => void account.slow());
      await until(() => account.finished === 1);
    } finally {
      Reflect.deleteProperty(process.versions, 'bun');
    }
    expect(warnings).toEqual([]);
  });

  describe.each(['slow', 'quick'] as const)('with a %s call', (method) => {
    type Start = (call: () => Promise<void>) => unknown;

    it.each<[string, Start]>([
      ['void', (call) => void call()],
      ['setTimeout', (call) => void setTimeout(() => void call())],
      ['void, through a call on another key', (call) => void account.holdOther(call)],
    ])('warns once after %s', async (_, start) => {
      for (const round of [1, 2]) {
        await account.hold(async () => {
          start(() => account[method]());
          await until(() => account.finished === round);
        });
      }
      expectWarning(`Account.${method}`);
    });

    it.each<[string, Start]>([
      ['await', async (call) => await call()],
      ['return', (call) => call()],
      ['then', (call) => setImmediate().then(call)],
      ['finally', (call) => call().finally(() => undefined)],
      ['Promise.all', (call) => Promise.all([call(), call()])],
      ['Promise.allSettled', (call) => Promise.allSettled([call(), call()])],
      ['Promise.race', (call) => Promise.race([call(), new Promise(() => undefined)])],
      ['a call on another key', (call) => account.holdOther(call)],
      ['three reentrant calls', (call) => account.hold(() => account.hold(() => setImmediate().then(call)))],
      ['detached()', (call) => void detached(call)],
    ])('does not warn after %s', async (_, start) => {
      await account.hold(() => start(() => account[method]()));
      await until(() => account.finished > 0);
      expect(warnings).toEqual([]);
    });
  });

  it.each<[string, () => PromiseLike<unknown>]>([
    ['under @UseLock', () => request(app.getHttpServer()).get('/').expect(200)],
    ['under a holder that returns an Observable', () => lastValueFrom(account.observe())],
    ['under a holder that returns a stream', async () => await text(await account.stream())],
    ['for a call that returns an Observable', () => account.hold(() => lastValueFrom(account.observe()))],
    ['under once()', () => app.get(LockService).once('account', () => account.slow())],
    ['with `reentrant: true`', () => account.hold(() => void account.optedIn())],
  ])('does not warn %s', async (_, run) => {
    await run();
    await until(() => account.finished === 1);
    expect(warnings).toEqual([]);
  });

  it('warns once for each callback of using(), and not for readers', async () => {
    const locks = app.get(LockService);
    const nest = (mode: 'shared' | 'exclusive', callback: () => Promise<unknown>) =>
      locks.using('account', { mode }, () => void locks.using('account', { mode }, callback));
    await nest('shared', () => setImmediate('reader'));
    for (let i = 0; i < 2; i++) await nest('exclusive', () => setImmediate('first'));
    await nest('exclusive', () => setImmediate('second'));
    await account.slow();
    expect(warnings).toHaveLength(2);
  });

  it('passes on the error of a checked call, and restores the stack trace settings', async () => {
    const { stackTraceLimit } = Error;
    const failure = new Error('failed');
    await expect(account.hold(() => account.hold(() => Promise.reject(failure)))).rejects.toBe(failure);
    expect([typeof new Error().stack, Error.stackTraceLimit, warnings]).toEqual(['string', stackTraceLimit, []]);
  });

  it('checks only the first calls of a method', async () => {
    await account.hold(async () => {
      for (let i = 0; i < 100; i++) await account.quick();
      void account.quick();
      await until(() => account.finished === 101);
    });
    expect(warnings).toEqual([]);
  });
});
