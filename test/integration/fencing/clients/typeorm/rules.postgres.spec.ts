import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';
import { typeOrmClients, useSqliteDatabase } from '../../../../support/fencing/rules/typeorm.fixture.js';

describe('PostgreSQL:', () => {
  for (const client of typeOrmClients(useSqlDatabase('postgres'))) describeFencedTransaction(client);
});

describe('SQLite:', () => {
  for (const client of typeOrmClients(useSqliteDatabase())) describeFencedTransaction(client);
});
