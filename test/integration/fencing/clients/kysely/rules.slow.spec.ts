import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';

const database = useSqlDatabase('postgres');

for (const name of ['Kysely', 'Kysely and a joined pool']) describeFencedTransaction(registeredClient(name, database));
