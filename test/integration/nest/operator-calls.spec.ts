// Locked calls in the operators of an Observable, on the key that the Observable holds.

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { Controller, type INestApplicationContext, type INestMicroservice, Injectable } from '@nestjs/common';
import { type ClientProxy, ClientProxyFactory, MessagePattern, Transport } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { currentLease, Locked, LockService } from 'nestjs-locked';
import { concatAll, concatMap, defer, last, lastValueFrom, map, Observable, range, take, timer, toArray } from 'rxjs';
import { captureWarnings } from '../../support/capture-warnings.js';
import { freePorts } from '../../support/free-ports.js';
import { boot } from '../../support/nest/application.js';

type Charge = () => Observable<unknown>;

@Injectable()
class Account {
  updates = 0;

  @Locked('account')
  feed(count = 10): Observable<void> {
    return range(count).pipe(concatMap(() => this.update()));
  }

  @Locked('account')
  async feedLater(): Promise<Observable<void>> {
    await setImmediate();
    return range(10).pipe(concatMap(() => this.update()));
  }

  @Locked('account')
  feedAndSave(): Observable<void> {
    return range(10).pipe(concatMap(() => this.save()));
  }

  @Locked('account')
  save(): Promise<void> {
    return this.update();
  }

  @Locked('account', { reentrant: true })
  saveBeside(): Promise<void> {
    return this.update();
  }

  @Locked('account', { wait: 50 })
  markPaid(): Promise<string> {
    return Promise.resolve('paid');
  }

  @Locked('account')
  payInOperator(charge: Charge): Observable<string> {
    return charge().pipe(concatMap(() => this.markPaid()));
  }

  @Locked('account')
  async payWithAwait(charge: Charge): Promise<string> {
    await lastValueFrom(charge());
    return await this.markPaid();
  }

  private async update(): Promise<void> {
    const { updates } = this;
    await setImmediate();
    this.updates = updates + 1;
  }
}

const warnings = captureWarnings();
let app: INestApplicationContext;
let account: Account;

beforeEach(async () => {
  app = await boot({ providers: [Account] }, { backend: 'memory:', strict: true });
  account = app.get(Account);
});
afterEach(() => app.close());

describe('a locked call in the subscriber of a locked Observable', () => {
  const saveEach = concatMap(() => account.save());

  const hasJoined = (options = {}) =>
    concatMap(async () => {
      const { token } = currentLease();
      return await app.get(LockService).using('account', options, (lease) => lease.token === token);
    });

  it('joins the lease with `reentrant: true`', async () => {
    expect(await lastValueFrom(account.feed().pipe(hasJoined({ reentrant: true }), take(1)))).toBe(true);
  });

  it('does not join the lease when its wait ends', async () => {
    const error = { code: 'LOCK_USAGE', message: expect.stringContaining('`reentrant: true`') };
    await expect(lastValueFrom(account.feed().pipe(hasJoined({ wait: 0 })))).rejects.toMatchObject(error);
  });

  it.each([
    ['beside an Observable', 20, () => account.feed().pipe(saveEach)],
    ['beside an Observable with only two values', 4, () => account.feed(2).pipe(saveEach)],
    ['beside a Promise of an Observable', 20, () => defer(() => account.feedLater()).pipe(concatAll(), saveEach)],
    ['after toArray()', 20, () => account.feed().pipe(toArray(), concatAll(), saveEach)],
    ['after last()', 11, () => account.feed().pipe(last(), saveEach)],
    ['after the only value', 2, () => account.feed(1).pipe(saveEach)],
    ['as a step of the Observable itself', 10, () => account.feedAndSave()],
  ])('loses no update and causes no warning %s', async (_, updates, run) => {
    await lastValueFrom(run());
    expect(account.updates).toBe(updates);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['with `reentrant: true`', () => account.saveBeside()],
    ['on another key', () => app.get(LockService).using('audit', () => undefined)],
  ])('causes no warning %s', async (_, call) => {
    await lastValueFrom(account.feed().pipe(concatMap(call)));
    expect(warnings).toEqual([]);
  });
});

describe('a nested call after a reply', () => {
  const LOST_CONTEXT_ERROR = /Another call .*operator.*`await`/;

  describe('that arrives in another async context', () => {
    // An imitation of a connection that was opened outside the lock.
    const runInConnection = AsyncLocalStorage.snapshot();
    const charge: Charge = () => new Observable((subscriber) => runInConnection(() => timer(5).subscribe(subscriber)));

    it('times out in an operator, with an explanation', async () => {
      await expect(lastValueFrom(account.payInOperator(charge))).rejects.toThrow(LOST_CONTEXT_ERROR);
      expect(warnings).toEqual([]);
    });

    it('joins the lease after `await`', async () => {
      expect(await account.payWithAwait(charge)).toBe('paid');
      expect(warnings).toEqual([]);
    });
  });

  describe('of client.send()', () => {
    @Controller()
    class Payments {
      @MessagePattern('charge')
      charge(): string {
        return 'charged';
      }
    }

    let service: INestMicroservice;
    let client: ClientProxy;
    const charge: Charge = () => client.send('charge', 1);

    beforeEach(async () => {
      const [port] = await freePorts(1);
      const tcp = { transport: Transport.TCP as const, options: { host: '127.0.0.1', port: port! } };
      service = (await Test.createTestingModule({ controllers: [Payments] }).compile()).createNestMicroservice(tcp);
      await service.listen();
      client = ClientProxyFactory.create(tcp);
      // The socket keeps the async context of the first call.
      await account.payWithAwait(charge);
    });
    afterEach(async () => {
      client.close();
      await service.close();
    });

    /** Only some versions of NestJS, such as 11.2.16, emit a reply in the async context of its subscriber. */
    function keepsAsyncContext(): Promise<boolean> {
      const storage = new AsyncLocalStorage<true>();
      return storage.run(true, () => lastValueFrom(charge().pipe(map(() => storage.getStore() ?? false))));
    }

    it('joins the lease after `await`', async () => {
      expect(await account.payWithAwait(charge)).toBe('paid');
      expect(warnings).toEqual([]);
    });

    it('joins the lease in an operator if NestJS keeps the async context, and otherwise explains its timeout', async () => {
      const expected = (await keepsAsyncContext()) ? /^paid$/ : LOST_CONTEXT_ERROR;
      expect(await lastValueFrom(account.payInOperator(charge)).catch(String)).toMatch(expected);
      expect(await account.payWithAwait(charge)).toBe('paid');
      expect(warnings).toEqual([]);
    });
  });
});
