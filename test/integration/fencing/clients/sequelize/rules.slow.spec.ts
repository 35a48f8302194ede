import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';

describeFencedTransaction(registeredClient('Sequelize', useSqlDatabase('postgres')));
