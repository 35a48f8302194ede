import { prismaTransactions } from 'nestjs-locked/fencing';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { deposit, useApplication } from './application.fixture.js';
import { listTables, openPrisma, type Prisma } from './clients.fixture.js';
import { describeAdvice } from './describe-advice.js';
import { describeMemory } from './describe-memory.js';
import { describeOuterTransactions, LOST_TASK } from './describe-outer-transactions.js';
import { describeRefusedCalls } from './describe-refused-calls.js';
import { describeRowLocks } from './describe-row-locks.js';
import { describeSqlText } from './describe-sql-text.js';

function extendAndRegister(prisma: Prisma): Prisma {
  const $allOperations = ({ args, query }: { args: object; query: (args: object) => unknown }) => query(args);
  const extended = prisma.$extends({ query: { $allOperations } });
  prismaTransactions(extended);
  return extended;
}

describe.each(['postgres', 'mariadb'] as const)('on %s', (engine) => {
  const bank = useBank(engine, listTables(engine));

  describe('Prisma 7', () => {
    describeOuterTransactions(engine, bank, () => openPrisma('prisma', bank.url));
  });
  describe('Prisma 7:', () => {
    const open = () => openPrisma('prisma', bank.url);

    describeRowLocks(engine, bank, open);
    describeSqlText(engine, bank, (url) =>
      openPrisma('prisma', engine === 'postgres' ? url : `${url}?multipleStatements`),
    );
    describeRefusedCalls(bank, open);
    describeAdvice(bank, open);
    if (engine === 'postgres') describeMemory(open, true);
  });

  if (engine === 'postgres') {
    describe('Prisma 6', () => {
      describeOuterTransactions(engine, bank, () => openPrisma('prisma-6', bank.url), { hasSavepoints: false });
      describeRowLocks(engine, bank, () => openPrisma('prisma-6', bank.url), { hasSavepoints: false });
      describeSqlText(engine, bank, (url) => openPrisma('prisma-6', url));
    });

    // This imitates SQLite: only the name of the provider differs, and the database is PostgreSQL.
    describe('a client for SQLite, which runs one writer at a time', () => {
      const app = useApplication(() =>
        openPrisma('prisma', bank.url, (prisma) => Object.assign(prisma, { _activeProvider: 'sqlite' })),
      );

      it('commits a deposit under a lock', async () => {
        await app.client.transaction((tx) => app.teller.locked(() => deposit(tx)));
        expect(await bank.balances()).toEqual([101, 100, 100]);
      });

      it('refuses the write of once()', async () => {
        const call = app.client.transaction((tx) => app.locks.once('seed', () => deposit(tx)));
        await expect(call).rejects.toMatchObject(LOST_TASK);
      });
    });

    describe('an extended and registered client', () => {
      describeOuterTransactions(engine, bank, () => openPrisma('prisma', bank.url, extendAndRegister));
    });
  }
});
