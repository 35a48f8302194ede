import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';

const database = useSqlDatabase('postgres');

for (const name of ['Prisma', 'Prisma with joined queries', 'Prisma and nestjs-cls', 'Prisma 6'])
  describeFencedTransaction(registeredClient(name, database));
