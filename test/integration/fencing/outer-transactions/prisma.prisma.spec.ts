import { prismaTransactions } from 'nestjs-locked/fencing';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { listTables, openPrisma, type Prisma } from './clients.fixture.js';
import { describeOuterTransactions } from './describe-outer-transactions.js';
import { describeRefusedCalls } from './describe-refused-calls.js';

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
    describeRefusedCalls(bank, () => openPrisma('prisma', bank.url));
  });

  if (engine === 'postgres') {
    describe('Prisma 6', () => {
      describeOuterTransactions(engine, bank, () => openPrisma('prisma-6', bank.url), { hasSavepoints: false });
    });

    describe('an extended and registered client', () => {
      describeOuterTransactions(engine, bank, () => openPrisma('prisma', bank.url, extendAndRegister));
    });
  }
});
