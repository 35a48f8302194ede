import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { driverClient, mongooseClient, useMongodbDatabase } from '../../../../support/fencing/rules/mongodb.fixture.js';

const database = useMongodbDatabase();

describeFencedTransaction(driverClient(database));
for (const through of ['currentTransaction()', 'transactionAsyncLocalStorage', 'nestjs-cls'] as const)
  describeFencedTransaction(mongooseClient(through, database));
