// Each test makes a mistake, reads the first advice of its error, takes that advice, and checks the data.
import { jest } from '@jest/globals';
import { Logger } from '@nestjs/common';
import { afterCommit, memory } from 'nestjs-locked';
import { captureWarnings } from '../../../support/capture-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { DECLINED, deposit, useApplication } from './application.fixture.js';
import type { Client, Queries } from './clients.fixture.js';
import { UNCHANGED } from './describe-outer-transactions.js';
import { defineCheckout, FencedShop, Jobs, Shop, STOCK, WALLET, type Work } from './shop.fixture.js';

/** These patterns start with the end of the problem, so that no other advice comes first. */
export const LOCK_ALL_KEYS =
  /(?:writes?|released|rolled back)\. Lock all keys on the method that begins the transaction, with `transaction: true`/;
const MOVE_OUT_OF_JOB =
  /(?:writes?|released|rolled back|backend '\w+')\. Move the transaction from the job, .* to a method that locks all keys with `transaction: true`/;
const USE_ONE_BACKEND =
  /(?:writes?|backend '\w+')\. A transaction covers .* Give both keys the same `backend` and `namespace` everywhere they are locked, and lock both/;
const CALL_OUTSIDE = /lost\. Call once\(\) after the commit, or before the transaction begins, and give the task a/;

/** Places six orders at once, of which every second is declined after it has taken its item. */
export async function placeOrders(order: (isDeclined: boolean) => Promise<unknown>): Promise<void> {
  const results = await Promise.allSettled([0, 1, 2, 3, 4, 5].map((i) => order(i % 2 === 1)));
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  expect(errors).toEqual([DECLINED, DECLINED, DECLINED]);
}

export function describeAdvice(bank: ReturnType<typeof useBank>, open: () => Promise<Client>): void {
  describe('the first advice', () => {
    const app = useApplication(open, true, [Shop, FencedShop, Jobs]);
    const warnings = captureWarnings();
    const plain = () => app.get(Shop);
    const fenced = () => app.get(FencedShop);
    const withUsing = () => ({
      stock: (work: Work) => app.locks.using('stock', work),
      wallet: (work: Work) => app.locks.using('wallet', work),
    });

    async function sell(services: Pick<Shop, 'stock' | 'wallet'>, tx: Queries, isDeclined = false): Promise<void> {
      await services.stock(() => deposit(tx, STOCK));
      if (isDeclined) throw DECLINED;
      await services.wallet(() => deposit(tx, WALLET));
    }

    function runJob(key: 'plain-job' | 'fenced-job', work: Work): Promise<unknown> {
      app.get(Jobs).work = work;
      return app.locks.runJob(key);
    }

    describe.each([
      ['plain locks', plain],
      ['using()', withUsing],
      ['`transaction: true`', fenced],
    ])('for services with %s', (_, getServices) => {
      const order = (isDeclined = false) => app.client.transaction((tx) => sell(getServices(), tx, isDeclined));
      const orderWithAllKeys = (isDeclined = false) => fenced().allKeys(() => order(isDeclined));

      it('in a plain transaction pays every order, and keeps nothing of a failed one', async () => {
        await expect(order()).rejects.toThrow(LOCK_ALL_KEYS);
        expect(await bank.balances()).toEqual(UNCHANGED);

        await placeOrders(orderWithAllKeys);
        expect([await bank.balances(), warnings]).toEqual([[103, 103, 100], []]);
      });

      it('in the transaction of a job does not need a second key', async () => {
        await expect(runJob('plain-job', order)).rejects.toThrow(MOVE_OUT_OF_JOB);
        await expect(runJob('fenced-job', () => sell(getServices(), app.client.pool))).rejects.toThrow(MOVE_OUT_OF_JOB);
        expect(await bank.balances()).toEqual(UNCHANGED);

        await expect(runJob('plain-job', () => orderWithAllKeys(true))).rejects.toBe(DECLINED);
        await Promise.all([runJob('plain-job', orderWithAllKeys), placeOrders(orderWithAllKeys)]);
        expect([await bank.balances(), warnings]).toEqual([[104, 104, 100], []]);
      });

      it('in a method that a job calls is about the keys of that method', async () => {
        const job = runJob('plain-job', () => fenced().stock(() => sell(getServices(), app.client.pool)));
        await expect(job).rejects.toThrow(/Add th\w+ key|Lock all keys/);
      });
    });

    describe.each([{ backend: 'second' }, { namespace: 'second' }])('for an inner key with %j', (options) => {
      const Before = defineCheckout({}, options);
      const After = defineCheckout(options, options);

      beforeEach(() =>
        app.restart({ backend: undefined, backends: { default: memory(), second: memory() } }, [Before, After]),
      );

      it.each(['plain', 'using', 'fenced'] as const)(
        'of a %s call pays only the orders that are in stock',
        async (kind) => {
          const order = (checkout: InstanceType<typeof Before>, isDeclined = false) =>
            checkout.place(async () => {
              await deposit(app.client.pool, WALLET);
              await checkout[kind](async () => {
                await deposit(app.client.pool, STOCK);
                if (isDeclined) throw DECLINED;
              });
            });

          const mistake = order(app.get(Before));
          await expect(mistake).rejects.toThrow(USE_ONE_BACKEND);
          await expect(mistake).rejects.not.toThrow(/afterCommit|Add th\w+ key/);
          expect(await bank.balances()).toEqual(UNCHANGED);

          const restock = () => app.get(After).fenced(() => deposit(app.client.pool, STOCK));
          await Promise.all([placeOrders((isDeclined) => order(app.get(After), isDeclined)), restock()]);
          expect([await bank.balances(), warnings]).toEqual([[104, 103, 100], []]);
        },
      );
    });

    it('says that the outer method commits if a call in afterCommit() fails', async () => {
      const takeStock = () => fenced().stock(() => Promise.reject(DECLINED));
      await expect(fenced().wallet(takeStock)).rejects.toThrow(
        'Add that key to the outer method. Call the inner method in afterCommit() only if the outer one should commit even when',
      );

      const logError = jest.spyOn(Logger.prototype, 'error').mockReturnValue(undefined);
      await fenced().wallet(() => deposit(app.client.pool, WALLET).then(() => afterCommit(takeStock)));
      expect([await bank.balances(), logError.mock.calls.length]).toEqual([[100, 101, 100], 1]);
      logError.mockRestore();
    });

    it('is not `transaction: true` on the inner method, which commits although its caller fails', async () => {
      const order = app.client.transaction(() => sell(fenced(), app.client.pool, true));
      await expect(order).rejects.toBe(DECLINED);
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });

    it('for a fencedTransaction() inside another commits both together', async () => {
      const pay = () => app.locks.using('wallet', (lease) => app.client.fenced(lease, () => deposit(app.client.pool)));
      const mistake = fenced().stock(pay);
      await expect(mistake).rejects.toThrow(LOCK_ALL_KEYS);
      await expect(mistake).rejects.toThrow(
        'Replace an inner fencedTransaction() or plainTransaction() with currentTransaction()',
      );

      await placeOrders((isDeclined) => fenced().allKeys(() => sell(withUsing(), app.client.pool, isDeclined)));
      expect([await bank.balances(), warnings]).toEqual([[103, 103, 100], []]);
    });

    it('for an event handler pays every order, and none that has failed', async () => {
      const look = () => plain().wallet(() => Promise.resolve());
      await app.client.transaction((tx) => app.events.emitAsync('work', () => plain().wallet(() => deposit(tx, 3))));
      await fenced().stock(() => app.events.emitAsync('work', look));
      const advice = /writes?\. Lock all keys.*so start it in afterCommit\(\), and give it `transaction: true` too/;
      // The warning about the plain transaction appears only once per process.
      expect(warnings.length).toBeGreaterThan(0);
      for (const warning of warnings) expect(warning).toMatch(advice);
      const { length } = warnings;

      await placeOrders((isDeclined) =>
        fenced().stock(async () => {
          await deposit(app.client.pool, STOCK);
          afterCommit(() => app.events.emitAsync('ordered', () => deposit(app.client.pool, WALLET)));
          if (isDeclined) throw DECLINED;
        }),
      );
      expect([await bank.balances(), warnings.length]).toEqual([[103, 103, 101], length]);
    });

    it.each(['readLock', 'permit'] as const)('for a %s holds it until COMMIT', async (method) => {
      const order = () => fenced().stock(() => plain()[method](() => deposit(app.client.pool)));
      await order();
      expect(warnings).toEqual([expect.stringMatching(/writes\. Take the same lock on a method around the/)]);

      // Each application warns once about a method.
      await app.restart({});
      await Promise.all([1, 2, 3].map(() => plain()[method](order)));
      await fenced().stock(async () => afterCommit(() => app.events.emitAsync('work', () => plain()[method](order))));
      expect([await bank.balances(), warnings.length]).toEqual([[105, 100, 100], 1]);
    });

    it('for once() runs the task once, and not for a failed order', async () => {
      const grant = () => app.locks.once('bonus', () => app.client.transaction((tx) => deposit(tx, 3)));
      const inPlain = app.client.transaction((tx) => app.locks.once('bonus', () => deposit(tx, 3)));
      await expect(inPlain).rejects.toThrow(CALL_OUTSIDE);
      await expect(fenced().allKeys(grant)).rejects.toThrow(CALL_OUTSIDE);

      const order = async (isDeclined: boolean) => {
        await fenced().allKeys(() => sell(plain(), app.client.pool, isDeclined));
        await grant();
      };
      await expect(order(true)).rejects.toBe(DECLINED);
      expect(await bank.balances()).toEqual(UNCHANGED);
      await placeOrders(order);
      expect([await bank.balances(), warnings]).toEqual([[103, 103, 101], []]);
    });
  });
}
