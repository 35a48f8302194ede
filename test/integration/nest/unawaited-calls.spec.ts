// The ways to await are in test/unit/core/ways-to-await.spec.ts. These tests add the decorators.

import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { Controller, Get, Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import PQueue from 'p-queue';
import { defer, from, isObservable, lastValueFrom, type Observable, timeout, TimeoutError } from 'rxjs';
import request from 'supertest';
import { afterCommit, Locked, LockService, UseLock } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot, serve, until } from '../../support/nest/application.js';
import { runNode } from '../../support/processes/run-node.js';

@Injectable()
class Account {
  balance = 0;

  /** Adds 1, and runs `body` between its read and its write. */
  @Locked('account')
  async hold(body: () => unknown): Promise<void> {
    const before = this.balance;
    await body();
    for (let turn = 0; turn < 5; turn++) await setImmediate();
    this.balance = before + 1;
  }

  @Locked('account')
  async add(): Promise<void> {
    const before = this.balance;
    await setImmediate();
    this.balance = before + 1;
  }

  @Locked('account')
  async run(body: () => unknown): Promise<void> {
    await body();
  }

  @Locked('account')
  // oxlint-disable-next-line typescript/no-explicit-any -- the type is unknown at run time
  undeclared(body: () => unknown): any {
    return this.run(body);
  }

  @Locked('other')
  async holdOther(body: () => unknown): Promise<void> {
    await body();
  }

  @OnEvent('deposit')
  @Locked('account')
  async onDeposit(): Promise<void> {
    await this.add();
  }

  @Locked('account', { wait: 0 })
  observeAtOnce(): Observable<void> {
    return defer(() => this.add());
  }

  @Locked('account')
  observe(): Observable<void> {
    return defer(() => this.add());
  }

  @Locked('account')
  async toObservable(call: () => Promise<unknown>): Promise<Observable<unknown>> {
    await setImmediate();
    return from(call());
  }

  @Locked('other')
  observeOther(): Observable<void> {
    return defer(() => this.add());
  }

  @Locked('other')
  tick(): Observable<void> {
    return defer(() => setImmediate());
  }

  @Locked('account')
  stream(): Promise<Readable> {
    const stream = new Readable({ read: () => undefined });
    void this.add().then(() => stream.push(null));
    return Promise.resolve(stream);
  }
}

@Controller()
class Accounts {
  constructor(private readonly account: Account) {}

  @Get()
  @UseLock(() => 'account')
  async get(): Promise<void> {
    await this.account.add();
  }
}

describe('a nested call of a @Locked method', () => {
  let app: Awaited<ReturnType<typeof serve>>;
  let account: Account;

  beforeEach(async () => {
    app = await serve({ imports: [EventEmitterModule.forRoot()], providers: [Account], controllers: [Accounts] });
    account = app.get(Account);
  });

  afterEach(() => app.close());

  it.each<[string, () => unknown]>([
    ['void', () => void account.add()],
    ['a timer', () => new Promise<void>((resolve) => setTimeout(() => resolve(void account.add())))],
    ['a call on another key', () => void account.holdOther(() => account.add())],
    ['the subscriber of an Observable on another key', () => account.tick().subscribe(() => void account.add())],
    ['a subscription', () => account.observe().subscribe()],
  ])('loses no update if it comes from %s', async (_, start) => {
    await account.hold(start);
    await account.run(() => undefined);
    expect(account.balance).toBe(2);
  });

  it("loses no update if it is another request's task on a shared p-queue", async () => {
    const queue = new PQueue({ concurrency: 1 });
    const holder = account.hold(() => queue.add(() => until(() => queue.size > 0)));
    await until(() => queue.pending > 0);
    await Promise.all([holder, queue.add(() => account.add())]);
    expect(account.balance).toBe(2);
  });

  it.each<[string, () => PromiseLike<unknown>]>([
    ['after await', () => account.run(() => account.add())],
    ['through a call on another key', () => account.run(() => account.holdOther(() => account.add()))],
    ['under emitAsync()', () => account.run(() => app.get(EventEmitter2).emitAsync('deposit'))],
    ['without a declared return type', () => account.run(() => account.undeclared(() => account.add()) as unknown)],
    ['under @UseLock', () => request(app.getHttpServer()).get('/').expect(200)],
    ['in the source of an Observable', () => lastValueFrom(account.observe())],
    ['in the source of an Observable on another key', () => account.run(() => lastValueFrom(account.observeOther()))],
    ['under a holder that returns a stream', async () => await text(await account.stream())],
    ['under once()', () => app.get(LockService).once('account', () => account.add())],
  ])('joins the lease %s', async (_, run) => {
    await run();
    expect(account.balance).toBe(1);
  });

  it('needs `reentrant: true` if the holder subscribes to it, which hides whether it waits', async () => {
    await expect(account.run(() => lastValueFrom(account.observeAtOnce()))).rejects.toThrow('`reentrant: true`');
  });

  it('is not skipped silently if its holder returns it inside an Observable', async () => {
    const locks = app.get(LockService);
    const skipping = () => locks.using('account', { wait: 0, onBusy: 'skip' }, () => 'ran');
    await expect(lastValueFrom(await account.toObservable(skipping))).rejects.toThrow('`reentrant: true`');
  });

  it('needs the proof under an async handler of a microservice that declares no return type', async () => {
    class Handler {
      @Locked('account')
      // oxlint-disable-next-line typescript/no-explicit-any -- the type is unknown at run time
      handle(body: () => Promise<void>): any {
        return body();
      }
    }
    const events: string[] = [];
    const locks = app.get(LockService);
    const result: unknown = bindLocks(new Handler(), locks).handle(async () => {
      void locks.using('account', () => events.push('unawaited'));
      await locks.using('account', () => events.push('awaited'));
      await setImmediate();
      events.push('holder');
    });
    // As NestJS does.
    expect(isObservable(result)).toBe(true);
    await lastValueFrom((await result) as Observable<unknown>);
    await until(() => events.length === 3);
    expect(events).toEqual(['awaited', 'holder', 'unawaited']);
  });
});

describe('after its holder has waited for 800 ms and thrown', () => {
  captureWarnings();

  it('a nested call behind timeout() does not overwrite the update of another caller', async () => {
    const account = bindLocks(new Account());
    account.balance = 100;
    let storing: Promise<unknown> | undefined;
    const withdrawal = account.run(async () => {
      const remainder = account.balance - 10;
      storing = account.run(() => (account.balance = remainder));
      await lastValueFrom(from(storing).pipe(timeout(800)));
    });
    const deposit = account.add();

    await expect(withdrawal).rejects.toThrow(TimeoutError);
    await deposit;
    await expect(storing).rejects.toThrow('The code that started Account.run has thrown');
    expect(account.balance).toBe(101);
  });

  it('a listener under an unawaited emitAsync() still gets its event', async () => {
    const app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Account] });
    const account = app.get(Account);
    let emitting: Promise<unknown> | undefined;
    const holder = account.run(async () => {
      emitting = app.get(EventEmitter2).emitAsync('deposit');
      await delay(800);
      throw new Error('failed');
    });

    await expect(holder).rejects.toThrow('failed');
    await emitting;
    await app.close();
    expect(account.balance).toBe(1);
  });
});

it('joins an outer lease from a transaction and from afterCommit()', async () => {
  class Orders {
    @Locked('order', { transaction: true })
    async pay(call: () => Promise<void>): Promise<void> {
      await call();
      afterCommit(call);
    }

    @Locked('account')
    async run(body: () => unknown): Promise<void> {
      await body();
    }
  }
  const orders = bindLocks(new Orders());
  let calls = 0;
  await orders.run(() => orders.pay(() => orders.run(() => calls++)));
  expect(calls).toBe(2);
});

describe('in a process of its own', () => {
  const run = (scenario: string, env = process.env) =>
    runNode(['test/integration/nest/unawaited-calls.child.mjs', scenario], { env });

  it.each(['void', 'timer'])('the unhandled error of a call (%s) is a warning', async (scenario) => {
    const output = expect.stringMatching(/Nobody has handled the error .*`reentrant: true`[^]*The process lives/);
    expect(await run(scenario)).toEqual({ code: 0, output });
  });

  it.each(['shutdown', 'shutdown and a list of keys', 'loss'])(
    'the process outlives a waiting call that ends with a %s',
    async (scenario) => {
      const output = expect.stringMatching(/Nobody has handled the error .*(shut|lost)[^]*The process lives/);
      expect(await run(scenario)).toEqual({ code: 0, output });
    },
  );

  it('the refusal of a call whose holder has thrown is a warning, and keeps the exit code', async () => {
    const output = expect.stringMatching(/Nobody has handled the error .*has thrown while[^]*The process lives/);
    expect(await run('failed holder')).toEqual({ code: 0, output });
  });

  it('the error names the compiler target first, and no spy', async () => {
    const { output } = await run('void', {});
    expect(output).toMatch(/does not seem to await it\. If the holder .* below ES2017, as in Nx's .*`reentrant: true`/);
    expect(output).not.toContain('spy');
  });

  it.each(['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_CONTEXT'])('with %s, it first advises a wrapper', async (name) => {
    const { output } = await run('void', { [name]: '1' });
    expect(output).toMatch(/does not seem to await it\. If a spy .* wrapper function.* below ES2017/);
  });

  it('a script whose holder has failed with that error lives, but exits with 1', async () => {
    expect(await run('failed script')).toEqual({ code: 1, output: expect.stringContaining('The process lives') });
  });

  it('any other unhandled error still ends the process', async () => {
    const { code, output } = await run('other error');
    expect([code, output]).toEqual([1, expect.stringContaining('Error: another failure')]);
    expect(output).not.toContain('The process lives');
  });

  it('an awaited call does not join on an imitation of Bun', async () => {
    expect(await run('bun')).toEqual({ code: 1, output: expect.stringMatching(/LockUsageError.*Bun/) });
  });
});
