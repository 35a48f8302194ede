import {
  describeFencedTransaction,
  describeInjectedWrites,
} from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';

const database = useSqlDatabase('postgres');

for (const name of ['Drizzle', 'Drizzle and a joined pool', 'Drizzle and postgres.js'])
  describeFencedTransaction(registeredClient(name, database));

describeInjectedWrites(registeredClient('postgres.js', database));
