import { installClient } from '../../../../support/fencing/bank.fixture.js';
import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';

const database = useSqlDatabase('postgres');

beforeAll(async () => {
  for (const folder of IS_FULL_RUN ? ['prisma', 'prisma-6'] : ['prisma']) await installClient(folder);
}, 600_000);

for (const name of [
  'Prisma',
  'Prisma and joinTransactions',
  'Prisma and nestjs-cls',
  ...(IS_FULL_RUN ? ['Prisma 6'] : []),
])
  describeFencedTransaction(registeredClient(name, database));
