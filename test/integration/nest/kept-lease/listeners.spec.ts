// An event listener locks the key of a method that has emitted the event, and has then resolved to an Observable.

import { jest } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { defer, lastValueFrom, type Observable } from 'rxjs';
import { Locked, type LockedOptions } from 'nestjs-locked';
import { runAsSeparateCaller } from '../../../../lib/core/lease/lease-scope.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { boot } from '../../../support/nest/application.js';
import { KEY, Shop } from './shop.js';

const warnings = captureWarnings();

const HELD_BY_OBSERVABLE = {
  code: 'LOCK_TIMEOUT',
  message: expect.stringContaining('It is held by the Observable of the method that started this call'),
};

describe('an @OnEvent listener with a wait of 1 s', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  /** Withdraws 30 in an Observable that lasts `durationMs`. The listener charges a fee of 1. */
  async function withdraw(durationMs: number): Promise<{ balance: number; feeError: unknown }> {
    const account = { balance: 100, feeError: undefined as unknown };

    @Injectable()
    class Bank {
      constructor(private readonly events: EventEmitter2) {}

      @Locked(KEY)
      async withdraw(): Promise<Observable<number>> {
        const before = await Promise.resolve(account.balance);
        this.events.emit('withdrawal');
        return defer(async () => {
          await new Promise((resolve) => setTimeout(resolve, durationMs));
          return (account.balance = before - 30);
        });
      }

      @OnEvent('withdrawal')
      async onWithdrawal(): Promise<void> {
        await this.chargeFee().catch((error: unknown) => (account.feeError = error));
      }

      @Locked(KEY, { wait: '1s' })
      async chargeFee(): Promise<void> {
        account.balance--;
      }
    }

    const app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Bank] });
    const withdrawal = lastValueFrom(await app.get(Bank).withdraw());
    await jest.advanceTimersByTimeAsync(durationMs);
    await withdrawal;
    await app.close();
    return account;
  }

  it('runs after the Observable, so that no update is lost', async () => {
    expect(await withdraw(500)).toEqual({ balance: 69, feeError: undefined });
    expect(warnings).toEqual([]);
  });

  it('fails instead of joining an Observable that lasts longer than its wait, and names that holder', async () => {
    expect(await withdraw(1_500)).toMatchObject({ balance: 70, feeError: HELD_BY_OBSERVABLE });
    expect(warnings).toEqual([]);
  });
});

describe('the timeout of a call that the method has started', () => {
  let shop: Shop;
  beforeEach(() => {
    shop = new Shop();
  });
  afterEach(() => shop.locker.close());

  const lock = (keys: string | string[] = KEY, options = {}): Promise<unknown> =>
    shop.locks.using([keys].flat(), { wait: '1s', ...options }, () => 'ran').catch((error: unknown) => error);
  /** Imitates the dispatch of an event. */
  const inListener = runAsSeparateCaller;

  /** Returns the outcome of `start`, which a method calls before it resolves to an Observable of 3 s. */
  async function startBesideObservable(start: () => Promise<unknown>, options?: LockedOptions<'throw'>) {
    let outcome: Promise<unknown> | undefined;
    const { pay } = shop.define(() => {
      outcome = start();
      return defer(() => shop.sleep(3_000));
    }, options);
    const payment = lastValueFrom(await pay());
    await shop.clock.advance(3_000);
    await payment;
    return await outcome;
  }

  it.each<[string, () => Promise<unknown>, LockedOptions<'throw'>]>([
    ['a listener with several keys', () => inListener(() => lock([KEY, 'order:2'])), {}],
    ['a listener with reentrant: false', () => inListener(() => lock(KEY, { reentrant: false })), {}],
    ['a listener that waits for a read lock to end', () => inListener(lock), { mode: 'shared' }],
    ['a task', () => shop.sleep(100).then(() => lock()), {}],
  ])('names the Observable for %s', async (_, start, options) => {
    expect(await startBesideObservable(start, options)).toMatchObject(HELD_BY_OBSERVABLE);
    expect(warnings).toEqual([]);
  });

  it('names the Observable of a method that has joined a lease', async () => {
    const task = () => shop.sleep(100).then(() => lock(KEY, { reentrant: true }));
    const outcome = await shop.locks.using(KEY, () => startBesideObservable(task));
    expect(outcome).toMatchObject(HELD_BY_OBSERVABLE);
  });

  it('does not name the Observable if the call waits for another key', async () => {
    const other = await shop.locks.acquire('order:2');
    const outcome = await startBesideObservable(() => inListener(() => lock('order:2')));
    expect(outcome).toMatchObject({ message: expect.stringContaining('acquired it with `acquire()`') });
    await other.release();
  });

  it('does not name an Observable that has ended', async () => {
    let later: Promise<unknown> | undefined;
    const { pay } = shop.define(() => {
      later = shop.sleep(200).then(() => lock());
      return defer(() => shop.sleep(100));
    });
    const next = lastValueFrom(await pay()).then(() => shop.locks.acquire(KEY));
    await shop.clock.advance(1_300);
    expect(await later).toMatchObject({ message: expect.stringContaining('acquired it with `acquire()`') });
    await (await next).release();
  });
});
