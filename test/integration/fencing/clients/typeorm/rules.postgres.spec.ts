import { describeFencedTransaction } from '../rules/describe-fenced-transaction.js';
import { useSqlDatabase } from '../rules/sql.fixture.js';
import { typeOrmClients, useSqliteDatabase } from './rules.fixture.js';

describe('PostgreSQL:', () => {
  for (const client of typeOrmClients(useSqlDatabase('postgres'))) describeFencedTransaction(client);
});

describe('SQLite:', () => {
  for (const client of typeOrmClients(useSqliteDatabase())) describeFencedTransaction(client);
});
