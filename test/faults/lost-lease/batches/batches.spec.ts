import { listClients } from '../../../support/fencing/bank.fixture.js';
import { registeredClient, useSqlDatabase } from '../../../support/fencing/rules/sql.fixture.js';
import { typeOrmClients } from '../../../support/fencing/rules/typeorm.fixture.js';
import { describeBatches } from './describe-batches.js';

const REGISTERED = listClients('postgres');
const JOINED = [
  'Drizzle and a joined pool',
  'Kysely and a joined pool',
  ...(REGISTERED.includes('Prisma') ? ['Prisma with joined queries'] : []),
];

const data = useSqlDatabase('postgres');

describe('batches on PostgreSQL', () => {
  async function countBlocked(): Promise<number> {
    return Number((await data.query('SELECT count(*) FROM pg_locks WHERE NOT granted'))[0]?.['count']);
  }

  describeBatches({
    data,
    listClients: (database) => [
      ...[...REGISTERED, ...JOINED].map((name) => registeredClient(name, database)),
      ...typeOrmClients(database),
    ],
    adaptUrl: (url, client) => (client.includes('postgres.js') ? `${url}?prepare=false` : url),
    watchBlocked: () => Promise.resolve(countBlocked),
  });
});
