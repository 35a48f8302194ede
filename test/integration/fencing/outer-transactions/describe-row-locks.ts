// Which holders a row lock exempts, if a transaction calls several locked services.
import { captureWarnings } from '../../../support/capture-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import type { Client, Engine, Transaction } from './clients.fixture.js';
import { EARLY_RELEASE, UNCHANGED } from './describe-outer-transactions.js';
import { Shop, STOCK, WALLET } from './shop.fixture.js';

type Program = (tx: Transaction) => Promise<unknown>;

const lockRow = (tx: Transaction, id: number) => tx.query(`SELECT id FROM accounts WHERE id = ${id} FOR UPDATE`);
const depositSafely = (tx: Transaction, id: number) => lockRow(tx, id).then(() => deposit(tx, id));

export function describeRowLocks(
  engine: Engine,
  bank: ReturnType<typeof useBank>,
  open: () => Promise<Client>,
  { hasSavepoints = true } = {},
): void {
  describe('a row lock among several holders', () => {
    const app = useApplication(open, false, [Shop]);
    const warnings = captureWarnings();
    const stock = (work: () => Promise<unknown>) => app.get(Shop).stock(work);
    const wallet = (work: () => Promise<unknown>) => app.get(Shop).wallet(work);
    const takeSafely: Program = (tx) => stock(() => depositSafely(tx, STOCK));
    const take: Program = (tx) => stock(() => deposit(tx, STOCK));
    const pay: Program = (tx) => wallet(() => deposit(tx, WALLET));

    it('names every offender once', async () => {
      const order = app.client.transaction(async (tx) => {
        for (const step of [take, take, pay, pay]) await step(tx);
      });
      await expect(order).rejects.toThrow(/: Shop\.stock and Shop\.wallet read and then wrote/);
    });

    it('does not name an event handler, which is not refused', async () => {
      const order = app.client.transaction((tx) => app.events.emitAsync('work', () => take(tx)).then(() => pay(tx)));
      await expect(order).rejects.toThrow(/: Shop\.wallet read and then wrote/);
    });

    const refused: [string, Program][] = [
      ['an earlier holder', (tx) => takeSafely(tx).then(() => pay(tx))],
      ['a later holder', (tx) => pay(tx).then(() => takeSafely(tx))],
      ['a parallel holder', (tx) => Promise.all([takeSafely(tx), pay(tx)])],
      ['the holder around it', (tx) => stock(() => depositSafely(tx, STOCK).then(() => pay(tx)))],
      ['an earlier call of its method', (tx) => wallet(() => depositSafely(tx, STOCK)).then(() => pay(tx))],
      ['a permit', (tx) => app.locks.using('stock', { permits: 2 }, () => lockRow(tx, STOCK)).then(() => pay(tx))],
    ];

    if (engine === 'postgres') {
      const lockInDatabase: Program = (tx) => tx.query('SELECT pg_advisory_xact_lock(1)::text');
      refused.push(['a holder, as an advisory lock', (tx) => stock(() => lockInDatabase(tx)).then(() => pay(tx))]);
    }

    it.each(refused)('does not exempt a holder if it was taken under %s', async (_, program) => {
      const order = app.client.transaction(program);
      await expect(order).rejects.toMatchObject(EARLY_RELEASE);
      await expect(order).rejects.toThrow(/: Shop\.wallet read and then wrote/);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('does not exempt a holder if it was taken under a reentrant call on another key', async () => {
      const order = stock(() => app.client.transaction((tx) => takeSafely(tx).then(() => pay(tx))));
      await expect(order).rejects.toMatchObject(EARLY_RELEASE);
    });

    it.each<[string, Program]>([
      ['under each holder', (tx) => takeSafely(tx).then(() => wallet(() => depositSafely(tx, WALLET)))],
      ['under the inner holder', (tx) => stock(() => wallet(() => depositSafely(tx, WALLET).then(() => deposit(tx))))],
      [
        'under a reentrant call',
        (tx) => wallet(() => wallet(() => lockRow(tx, WALLET)).then(() => deposit(tx, WALLET).then(() => deposit(tx)))),
      ],
      [
        'under several keys',
        (tx) => app.locks.using(['a', 'b'], () => depositSafely(tx, WALLET).then(() => deposit(tx))),
      ],
      ['outside all holders', (tx) => lockRow(tx, 3).then(() => take(tx).then(() => pay(tx)))],
    ])('stores five parallel orders if it was taken %s', async (_, program) => {
      await Promise.all([1, 2, 3, 4, 5].map(() => app.client.transaction(program)));
      expect([await bank.balances(), warnings]).toEqual([[105, 105, 100], []]);
    });

    const exempt: [string, Program][] = [
      ["it follows the holder's write", (tx) => wallet(() => deposit(tx, WALLET).then(() => lockRow(tx, WALLET)))],
      ['it follows the holder, outside all holders', (tx) => pay(tx).then(() => lockRow(tx, WALLET))],
    ];

    if (engine === 'postgres') {
      const serialize: Program = (tx) => tx.query('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
      exempt.push(['another holder sets SERIALIZABLE', (tx) => stock(() => serialize(tx)).then(() => pay(tx))]);
    }

    it.each(exempt)('commits if %s', async (_, program) => {
      await app.client.transaction(program);
      expect([await bank.balances(), warnings]).toEqual([[100, 101, 100], []]);
    });

    it('exempts all holders if only a lock around the transaction is held', async () => {
      await stock(() => app.client.transaction((tx) => lockRow(tx, WALLET).then(() => pay(tx))));
      expect([await bank.balances(), warnings]).toEqual([[100, 101, 100], []]);
    });

    if (hasSavepoints) {
      it('forgets an offender of a savepoint in which an older holder has become exempt', async () => {
        const undone: Program = (tx) => lockRow(tx, STOCK).then(() => pay(tx).then(() => Promise.reject(new Error())));
        await app.client.transaction((tx) => stock(() => deposit(tx).then(() => tx.savepoint(undone).catch(String))));
        expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
      });
    }
  });
}
