import { currentTransaction, fencedTransaction, prismaTransactions } from 'nestjs-locked/fencing';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';
import { add, ORDERS, type Prisma } from '../prisma/joined.fixture.js';
import { describeRowLocks, LOCK, OLD_SNAPSHOT, readBeforeOtherSale } from './describe-row-locks.js';
import { describeSessionLocks } from './describe-session-locks.js';
import { type Level, type Query, type Subject, useSubjects } from './subject.js';

type PrismaClass = new (options: object) => Prisma;

const LEVELS = { 'READ COMMITTED': 'ReadCommitted', 'REPEATABLE READ': 'RepeatableRead', SERIALIZABLE: 'Serializable' };

const queryOn =
  (client: Prisma): Query =>
  async (sql) =>
    (await client.$queryRawUnsafe(sql)) as never;
const findFirst = (client: Prisma) => client.account.findUniqueOrThrow({ where: { id: 1 } });

describe.each(ENGINES)('on %s', (engine) => {
  const bank = useBank(engine, ORDERS);

  async function open(level?: Level, folder = 'prisma'): Promise<Subject & { prisma: Prisma }> {
    const tools = (await importTool(`${folder}/open-prisma.mjs`)) as {
      openPrisma(...args: unknown[]): Promise<Prisma>;
    };
    const withLevel = (Base: PrismaClass) =>
      class extends Base {
        constructor(options: object) {
          super({ ...options, transactionOptions: { isolationLevel: level && LEVELS[level] } });
        }
      };
    const prisma = await tools.openPrisma(bank.url, 6, withLevel);
    const transactions = prismaTransactions(prisma);
    return {
      prisma,
      transact: (lease, work) => fencedTransaction(transactions, lease, work),
      query: queryOn(prisma),
      inner: (work) => prisma.$transaction((tx) => work(queryOn(tx))),
      close: () => prisma.$disconnect(),
    };
  }

  describeSessionLocks(engine, bank, open);
  describeRowLocks(engine, bank, open);

  if (engine === 'postgres') {
    describe('with Prisma 6,', () => {
      describeSessionLocks(engine, bank, () => open(undefined, 'prisma-6'));
    });
    return;
  }

  describe('an inner transaction of Prisma', () => {
    const start = useSubjects(open);
    const lockAndFind = (client: Prisma) => client.$transaction((tx) => queryOn(tx)(LOCK).then(() => findFirst(tx)));

    it.each([
      ['found', findFirst],
      ['updated, which reads too,', add],
    ])('cannot find a model after its row lock, if its caller has %s a model', async (_, first) => {
      const { run, prisma } = await start();
      await expect(run(() => first(prisma).then(() => lockAndFind(prisma)))).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('cannot do that as a savepoint of currentTransaction() either', async () => {
      const { run, prisma } = await start();
      const call = run(() => findFirst(prisma).then(() => lockAndFind(currentTransaction(prisma))));
      await expect(call).rejects.toMatchObject(OLD_SNAPSHOT);
    });

    it('finds the newest row at READ COMMITTED', async () => {
      const { run, prisma, query } = await start('READ COMMITTED');
      const account = await run(() => readBeforeOtherSale(bank, query).then(() => lockAndFind(prisma)));
      expect(account.balance).toBe(90);
    });

    it('finds the newest row if its caller has only called updateMany()', async () => {
      const { run, prisma } = await start();
      const account = await run(async () => {
        await prisma.account.updateMany({ where: { id: 2 }, data: { balance: 0 } });
        await bank.query('UPDATE accounts SET balance = 90 WHERE id = 1');
        return await lockAndFind(prisma);
      });
      expect(account.balance).toBe(90);
    });

    it('updates and creates models after its row lock', async () => {
      const { run, prisma, query } = await start();
      await run(async () => {
        await readBeforeOtherSale(bank, query);
        await prisma.$transaction(async (tx) => {
          await queryOn(tx)(LOCK);
          await add(tx);
          await tx.account.create({ data: { id: 4, balance: 0 } });
        });
      });
      expect(await bank.balances()).toEqual([91, 100, 100, 0]);
    });

    it('may read after its row lock if the application has replaced `transaction`, as for READ COMMITTED', async () => {
      const { prisma, query } = await start();
      const base = prismaTransactions(prisma);
      const transaction: typeof base.transaction = (work) =>
        prisma.$transaction(work, { isolationLevel: 'ReadCommitted' });
      const work = () => readBeforeOtherSale(bank, query).then(() => lockAndFind(prisma));
      const account = await createLocker().using('order', (lease) =>
        fencedTransaction({ ...base, transaction }, lease, work),
      );
      expect(account.balance).toBe(90);
    });
  });
});
