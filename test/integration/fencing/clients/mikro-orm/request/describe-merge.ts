import type { Application } from './wallet.application.js';
import type { Wallet } from './wallet.entities.js';

const serialize = (wallet: Wallet) => JSON.parse(JSON.stringify(wallet)) as Record<keyof Wallet, unknown>;

/** How the entities of a transaction reach the request's manager. */
export function describeMerge(serve: Application['serve']): void {
  it('refreshes an entity that the request has loaded', () =>
    serve(async ({ em, service, Wallet, withdraw, sql, readWallets }) => {
      const loaded = await em.findOneOrFail(Wallet, 1);
      await service.run(withdraw);
      const found = await em.findOneOrFail(Wallet, 1);
      await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
      await em.flush();

      expect(loaded.balance).toBe(70);
      expect(found).toBe(loaded);
      expect(await readWallets()).toEqual([5, 100]);
    }));

  it('flushes later changes to a returned entity', () =>
    serve(async ({ em, service, withdraw, readWallets }) => {
      const stored: unknown[] = [];
      const change = async (wallet: Wallet, balance: number, flush = () => em.flush()) => {
        wallet.balance = balance;
        await flush();
        stored.push((await readWallets())[0]);
      };
      const first = await service.run(withdraw);
      await change(first, 1);
      // The request has the entity now, so the next transaction returns a second object for it.
      const second = await service.run(withdraw);
      await change(second, 2);
      await change(second, 3, () => em.persist(second).flush());
      await change(first, 4);

      expect(stored).toEqual([1, 2, 3, 4]);
      expect(second.balance).toBe(4);
    }));

  it('keeps an unflushed change, unless the method has overwritten it', () =>
    serve(async ({ em, service, Wallet, withdraw, sql }) => {
      Object.assign(await em.findOneOrFail(Wallet, 1), { note: 'seen', balance: 500 });
      await service.run(withdraw);
      await em.flush();

      expect(await sql('SELECT balance, note FROM wallets WHERE id = 1')).toEqual([{ balance: 70, note: 'seen' }]);
    }));

  it('merges collections, references, and new and deleted entities', () =>
    serve(async ({ em, service, Wallet, Payment, sql, readWallets }) => {
      const loaded = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
      const reference = em.getReference(Wallet, 2);
      const added = await service.run(async () => {
        const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['payments'] });
        await em.remove(wallet.payments[0]!).flush();
        await em.findOneOrFail(Wallet, 2);
        return em.create(Payment, { id: 2, wallet });
      });
      expect(loaded.payments.getIdentifiers()).toEqual([2]);
      expect(reference.balance).toBe(100);

      added.wallet.balance = 1;
      await em.flush();

      expect(await em.findOne(Payment, 1)).toBeNull();
      expect(await sql('SELECT id FROM payments')).toEqual([{ id: 2 }]);
      expect(await readWallets()).toEqual([1, 100]);
    }));

  it('merges nothing if COMMIT is not reached', () =>
    serve(async ({ em, service, Wallet, withdraw, currentTransaction, readWallets }) => {
      const loaded = await em.findOneOrFail(Wallet, 1);
      const abort = () => Promise.reject(new Error('declined'));
      const failing = service.run(async () => {
        currentTransaction(em).getEventManager().registerSubscriber({ beforeTransactionCommit: abort });
        await withdraw();
        await em.findOneOrFail(Wallet, 2).then((other) => (other.balance = 0));
      });
      await expect(failing).rejects.toMatchObject({ message: 'declined' });
      const other = await em.findOneOrFail(Wallet, 2);
      await em.flush();

      expect([loaded.balance, other.balance]).toEqual([100, 100]);
      expect(await readWallets()).toEqual([100, 100]);
    }));

  it('merges embeddables, JSON, dates and a replaced one-to-one relation', () =>
    serve(async ({ em, service, Wallet, Card, sql }) => {
      await sql(
        `INSERT INTO cards VALUES (1); UPDATE wallets SET card_id = 1, limits_daily = 1, tags = '["a"]' WHERE id = 1`,
      );
      const loaded = await em.findOneOrFail(Wallet, 1, { populate: ['card'] });
      const returned = await service.run(async () => {
        const wallet = await em.findOneOrFail(Wallet, 1, { populate: ['card'] });
        wallet.limits!.daily = 2;
        return Object.assign(wallet, { tags: ['b'], seenAt: new Date(0), card: em.create(Card, { id: 2 }) });
      });
      const seen = [loaded.limits!.daily, loaded.tags, loaded.seenAt?.getTime(), loaded.card?.id];
      // An UPDATE would raise the version, so this flush must write nothing.
      await em.flush();
      returned.limits!.daily = 3;
      await em.flush();
      const stored = await sql('SELECT version, limits_daily, card_id FROM wallets WHERE id = 1');

      expect(seen).toEqual([2, ['b'], 0, 2]);
      expect(stored).toEqual([{ version: 3, limits_daily: 3, card_id: 2 }]);
      expect(await sql('SELECT id FROM cards')).toEqual([{ id: 2 }]);
      expect(serialize(returned).tags).toEqual(['b']);
    }));

  it('serializes the relations that the method has populated', () =>
    serve(async ({ em, service, Wallet, Payment }) => {
      await em.findOneOrFail(Payment, 1, { populate: ['wallet'] });
      const wallet = await service.run(() => em.findOneOrFail(Wallet, 1, { populate: ['payments'] }));

      expect(serialize(wallet).payments).toEqual([{ id: 1, wallet: 1 }]);
    }));

  it('does not insert a returned entity again after a later call has deleted it', () =>
    serve(async ({ em, service, Wallet, Payment, readWallets }) => {
      const payment = await em.findOneOrFail(Payment, 1);
      await em.findOneOrFail(Wallet, 2);
      payment.wallet = await service.run(() => em.findOneOrFail(Wallet, 2));
      await em.flush();
      await service.run(() => void em.remove(em.getReference(Wallet, 2)));
      await em.flush();

      expect(await readWallets()).toEqual([100]);
    }));

  it('refreshes the registered manager, but adds no entities to it', () =>
    serve(async ({ em, rootManager, Wallet, runFenced }) => {
      const shared = rootManager.fork();
      const loaded = await shared.findOneOrFail(Wallet, 1);
      const empty = async (tx: typeof em) => (await tx.findAll(Wallet)).map((wallet) => (wallet.balance = 0));
      await runFenced(shared, empty);

      expect(loaded.balance).toBe(0);
      expect(shared.getUnitOfWork().getIdentityMap().keys().length).toBe(1);
    }));

  it('makes no later flush write an entity that the method has only referenced', () =>
    serve(async ({ em, service, Wallet, Payment, sql, readFirstWallet }) => {
      await em.findOneOrFail(Wallet, 1);
      const payment = await service.run(() => em.create(Payment, { id: 2, wallet: 1 }));
      await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
      await em.flush();

      expect(payment.wallet.balance).toBe(100);
      expect(await readFirstWallet()).toEqual({ balance: 5, version: 1 });
    }));

  it('writes a returned entity in the next transaction that persists it, and only there', () =>
    serve(async ({ em, service, Wallet, withdraw, readFirstWallet }) => {
      const loaded = await em.findOneOrFail(Wallet, 1);
      const returned = await service.run(withdraw);
      await service.run(() => void em.persist(Object.assign(returned, { balance: 40 })));
      expect(await readFirstWallet()).toEqual({ balance: 40, version: 3 });

      await em.flush();

      expect(await readFirstWallet()).toEqual({ balance: 40, version: 3 });
      expect(loaded.balance).toBe(40);
    }));

  it('does not write back what refresh() has read into a returned entity', () =>
    serve(async ({ em, service, Wallet, withdraw, sql, readFirstWallet }) => {
      await em.findOneOrFail(Wallet, 1);
      const returned = await service.run(withdraw);
      await sql('UPDATE wallets SET balance = 60 WHERE id = 1');
      await em.refresh(returned);
      await sql('UPDATE wallets SET balance = 5 WHERE id = 1');
      await em.flush();

      expect(returned.balance).toBe(60);
      expect(await readFirstWallet()).toEqual({ balance: 5, version: 2 });
    }));

  it('flushes changes to a returned entity after transactional(), refresh() and merge()', () =>
    serve(async ({ em, service, Wallet, Payment, Card, withdraw, readFirstWallet }) => {
      const loaded = await em.findOneOrFail(Wallet, 1);
      const returned = await service.run(async () => {
        await em.findOneOrFail(Payment, 1);
        return await withdraw();
      });
      const stored: unknown[] = [];
      // Each of these may put the returned object into the identity map, in place of the loaded one.
      for (const step of [
        () => em.transactional(() => undefined),
        () => em.refresh(returned),
        () => em.merge(returned),
      ]) {
        await step();
        returned.balance -= 1;
        await em.flush();
        stored.push((await readFirstWallet()).balance);
      }
      await service.run(async () => void ((await withdraw()).card = em.create(Card, { id: 1 })));
      await em.flush();

      expect(stored).toEqual([69, 68, 67]);
      expect([loaded.balance, loaded.card?.id]).toEqual([37, 1]);
      expect(await readFirstWallet()).toEqual({ balance: 37, version: 6 });
    }));

  it('merges the concurrent calls of one request', () =>
    serve(async ({ em, service, Wallet, withdraw, readFirstWallet }) => {
      const loaded = await em.findOneOrFail(Wallet, 1);
      const decline = () => withdraw().then(() => Promise.reject(new Error('declined')));
      await Promise.allSettled([withdraw, decline, withdraw, withdraw, decline].map((work) => service.run(work)));
      await em.flush();

      expect(loaded.balance).toBe(10);
      expect(await readFirstWallet()).toEqual({ balance: 10, version: 4 });
    }));
}
