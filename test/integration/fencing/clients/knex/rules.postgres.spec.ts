import { describeFencedTransaction } from '../rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../rules/sql.fixture.js';

describeFencedTransaction(registeredClient('Knex', useSqlDatabase('postgres')));
