// The pool of mysql2, and every client on top of it. They share a spec, because these servers are slow to start.
// Select one client with `-t`, such as `npx jest mysql2 -t Knex`.
import { MYSQL_ENGINES, listClients } from '../../../support/fencing/bank.fixture.js';
import { describeFencedTransaction } from '../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../support/fencing/rules/sql.fixture.js';
import { typeOrmClients } from '../../../support/fencing/rules/typeorm.fixture.js';

describe.each(MYSQL_ENGINES)('%s:', (engine) => {
  const database = useSqlDatabase(engine);
  for (const name of listClients(engine)) describeFencedTransaction(registeredClient(name, database));
  for (const client of typeOrmClients(database)) describeFencedTransaction(client);
});
