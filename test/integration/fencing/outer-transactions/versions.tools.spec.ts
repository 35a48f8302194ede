import * as typeorm from 'typeorm';
import { useBank } from '../../../support/fencing/bank.fixture.js';
import { requireTool } from '../../../support/fencing/typeorm-0.3.fixture.js';
import { listTables, openPrisma } from './clients.fixture.js';
import { describeOuterTransactions } from './describe-outer-transactions.js';
import { describeRefusedCalls } from './describe-refused-calls.js';
import { describeTypeOrm } from './describe-typeorm.js';

describe.each(['postgres', 'mariadb', 'mysql'] as const)('on %s', (engine) => {
  const bank = useBank(engine, listTables(engine));

  describe('version 0.3:', () => {
    describeTypeOrm(engine, bank, () => requireTool('typeorm') as typeof typeorm);
  });

  // The other specs of this folder have the other databases.
  if (engine === 'mysql') {
    describe('version 1:', () => {
      describeTypeOrm(engine, bank, () => typeorm);
    });
    describe('Prisma 7', () => {
      describeOuterTransactions(engine, bank, () => openPrisma('prisma', bank.url));
    });
    describe('Prisma 7:', () => {
      describeRefusedCalls(bank, () => openPrisma('prisma', bank.url));
    });
  }
});
