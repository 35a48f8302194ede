import { describeFencedTransaction } from '../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../support/fencing/rules/sql.fixture.js';

describe.each([
  ['postgres', ['Kysely and postgres.js']],
  ['mariadb', ['Knex and mariadb', 'Sequelize and mariadb']],
] as const)('%s:', (engine, names) => {
  const database = useSqlDatabase(engine);
  for (const name of names) describeFencedTransaction(registeredClient(name, database));
});
