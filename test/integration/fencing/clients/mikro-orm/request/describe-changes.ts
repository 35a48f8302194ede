import { detached } from 'nestjs-locked';
import { Gate } from '../../../../../support/gate.js';
import { refusalOf } from '../../../../../support/refusal-of.js';
import type { Application } from './wallet.application.js';

const REFUSED = refusalOf('fencing-request-entity');

/** What happens if an entity of the request changes during a transaction. */
export function describeChanges(serve: Application['serve'], expectOverlapWarning: () => void): void {
  it('refuses a change to an entity that the request has loaded, and rolls back', () =>
    serve(async ({ em, service, Wallet, currentTransaction, readWallets }) => {
      const wallet = await em.findOneOrFail(Wallet, 1);
      const transfer = async () => {
        wallet.balance -= 30;
        await currentTransaction(em).nativeUpdate(Wallet, 2, { balance: 130 });
      };

      await expect(service.run(transfer)).rejects.toMatchObject(REFUSED);
      // The entity now has an unflushed change before BEGIN, and neither call overlaps with the next one.
      await expect(service.run(transfer)).rejects.toMatchObject(REFUSED);
      await expect(service.runWithoutTransaction(() => service.run(transfer))).rejects.toMatchObject(REFUSED);
      await expect(service.run(() => service.run(transfer))).rejects.toMatchObject(REFUSED);
      expect(await readWallets()).toEqual([100, 100]);
    }));

  it('refuses a change to a reference of the request, and inside a JSON value', () =>
    serve(async ({ em, service, Wallet, sql }) => {
      await sql(`UPDATE wallets SET tags = '["a"]'`);
      const wallet = await em.findOneOrFail(Wallet, 1);
      const reference = em.getReference(Wallet, 2);

      await expect(service.run(() => (reference.balance = 0))).rejects.toMatchObject(REFUSED);
      await expect(service.run(() => wallet.tags!.push('b'))).rejects.toMatchObject(REFUSED);
    }));

  // Since version 7, `add()` persists the item in the current manager.
  it("stores a new item of the request's collection, or else refuses it", () =>
    serve(async ({ em, service, Wallet, Payment, sql }) => {
      const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
      const payment = em.create(Payment, { id: 2 } as never, { persist: false });

      const [call] = await Promise.allSettled([service.run(() => wallet.payments.add(payment))]);
      const isStored = (await sql('SELECT id FROM payments WHERE id = 2')).length > 0;
      expect(call).toMatchObject(isStored ? { status: 'fulfilled' } : { reason: REFUSED });
    }));

  it("accepts a method that reads the request's entities, or gives them to its transaction", () =>
    serve(async ({ em, service, Wallet, Payment, currentTransaction, sql, readWallets }) => {
      const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
      const reference = em.getReference(Wallet, 2);
      const [payment] = wallet.payments;
      wallet.note = 'unflushed';

      await service.run(() => wallet.balance + reference.id);
      await service.run(() => void currentTransaction(em).remove(payment!));
      await service.run(() => void currentTransaction(em).persist(Object.assign(wallet, { balance: 70 })));
      await service.run(() => void currentTransaction(em).create(Payment, { id: 2, wallet }));

      expect([await readWallets(), await sql('SELECT id FROM payments')]).toEqual([[70, 100], [{ id: 2 }]]);
    }));

  it('only warns if the request changes its entities between 20 parallel calls', () =>
    serve(async ({ em, service, Wallet, currentTransaction, sql, readWallets }) => {
      await sql('INSERT INTO wallets SELECT id, 0, NULL, 1 FROM generate_series(3, 22) id');
      const orders = await em.find(Wallet, { balance: 0 });
      const started = orders.map(() => new Gate());
      const marked = orders.map(() => new Gate());
      let turnCount = 0;

      // Each order is marked during the transaction of the next call.
      async function sell(): Promise<number> {
        const turn = turnCount++;
        started[turn]!.open();
        await marked[turn - 1]?.opened;
        (await currentTransaction(em).findOneOrFail(Wallet, 1)).balance--;
        return turn;
      }

      await Promise.all(
        orders.map(async (order) => {
          const turn = await service.run(sell);
          await started[turn + 1]?.opened;
          order.note = 'done';
          marked[turn]!.open();
        }),
      );
      await em.flush();

      expect((await readWallets())[0]).toBe(80);
      expect(await sql(`SELECT id FROM wallets WHERE note = 'done'`)).toHaveLength(20);
      expectOverlapWarning();
    }));

  it.each(['queries', 'flushes'])('only warns if the request %s beside a call that it has not awaited', (action) =>
    serve(async ({ em, service, Wallet, currentTransaction, sql, readWallets }) => {
      const wallet = await em.findOneOrFail(Wallet, 1);
      const gate = new Gate();
      const recording = service.run(async () => {
        await currentTransaction(em).nativeUpdate(Wallet, 2, { balance: 130 });
        await gate.pass();
      });
      await gate.entered;
      await (action === 'queries' ? em.findOneOrFail(Wallet, 2) : em.flush());
      wallet.note = 'done';
      gate.open();
      await recording;
      await em.flush();

      expect(await readWallets()).toEqual([100, 130]);
      expect(await sql(`SELECT id FROM wallets WHERE note = 'done'`)).toEqual([{ id: 1 }]);
      expectOverlapWarning();
    }),
  );

  it("refuses the change although the method itself has used the request's manager", () =>
    serve(async ({ em, service, Wallet }) => {
      const wallet = await em.findOneOrFail(Wallet, 1);
      const withdraw = async () => {
        await detached(() => em.fork().count(Wallet));
        await em.count(Wallet);
        await em.flush();
        wallet.balance -= 30;
      };

      await expect(service.run(withdraw)).rejects.toMatchObject(REFUSED);
    }));

  it('only warns if a locked call without a transaction overlaps', () =>
    serve(async ({ em, service, Wallet }) => {
      const wallet = await em.findOneOrFail(Wallet, 1);
      const gate = new Gate();
      const selling = service.run(() => gate.pass());
      await service.runWithoutTransaction(() => gate.entered);
      wallet.note = 'done';
      gate.open();
      await selling;

      expectOverlapWarning();
    }));
}
