// A nested write of Prisma has several statements. None may follow the end of its transaction.
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { withSql } from '../../../../support/clients/with-sql.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { DECLINED, UNCHANGED } from '../describe-joining.js';
import { ORDERS, type Prisma, run, usePrisma } from './joined.fixture.js';

// The callbacks fail on purpose while a write is running.
allowWarnings(/failed while one of its writes was still running/);

const order = (on: Prisma, id: number) =>
  on.account.update({ where: { id: 1 }, data: { balance: { decrement: 1 }, orders: { create: { id } } } });
const lookUp = (on: Prisma) => on.account.findUniqueOrThrow({ where: { id: 4 } });

describe.each([...ENGINES.map((engine) => ['prisma', engine] as const), ['prisma-6', 'postgres']] as const)(
  'a nested write with %s on %s',
  (folder, engine) => {
    const bank = useBank(engine, ORDERS);
    const open = usePrisma(folder, bank);
    const listOrders = () => withSql(bank.adminUrl, (query) => query('SELECT id FROM orders'));

    it.each(['the joined client', 'tx'])('on %s is not stored if a lookup beside it fails', async (target) => {
      const prisma = await open();
      for (let id = 1; id <= 10; id++) {
        let branches: Promise<unknown>[] = [];
        const call = run(prisma, (tx) => {
          const on = target === 'tx' ? tx : prisma;
          return Promise.all((branches = [lookUp(on), order(on, id)]));
        });
        await expect(call).rejects.toMatchObject({ code: 'P2025' });
        await Promise.allSettled(branches);
      }
      expect([await listOrders(), await bank.balances()]).toEqual([[], UNCHANGED]);
    });

    it('is not stored, and does not delay the rollback, if workers keep sending more', async () => {
      const prisma = await open();
      let count = 0;
      let workers: Promise<unknown> | undefined;
      const work = async (tx: Prisma) => {
        while (count < 500) await order(tx, ++count);
      };
      const call = run(prisma, (tx) => {
        workers = Promise.allSettled([work(tx), work(tx), work(tx)]);
        return tx.$queryRawUnsafe('SELECT 1').then(() => Promise.reject(DECLINED));
      });
      await expect(call).rejects.toBe(DECLINED);
      expect(await workers).toMatchObject(Array(3).fill({ reason: { code: 'LOCK_USAGE' } }));
      expect([await listOrders(), await bank.balances()]).toEqual([[], UNCHANGED]);
      expect(count).toBeLessThan(500);
    });

    it('is complete at COMMIT if the method has left it running', async () => {
      const prisma = await open();
      let left: Promise<unknown> | undefined;
      await run(prisma, (tx) => Promise.resolve(void (left = order(tx, 1).then())));
      expect([await listOrders(), await bank.balances()]).toEqual([[{ id: 1 }], [99, 100, 100]]);
      await left;
    });

    // Prisma 6 has no nested transactions.
    if (folder === 'prisma')
      it('is undone with a savepoint that fails beside it', async () => {
        await run(await open(), async (tx) => {
          let left: Promise<unknown> | undefined;
          const failing = tx.$transaction((inner) => {
            left = Promise.allSettled([order(inner, 1)]);
            return lookUp(inner).catch(() => Promise.reject(DECLINED));
          });
          await expect(failing).rejects.toBe(DECLINED);
          await left;
        });
        expect([await listOrders(), await bank.balances()]).toEqual([[], UNCHANGED]);
      });
  },
);
