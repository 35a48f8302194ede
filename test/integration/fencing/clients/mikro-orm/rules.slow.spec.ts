import { getClientName, MAJOR_VERSIONS } from '../../../../support/fencing/mikro-orm/versions.fixture.js';
import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import { registeredClient, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';

const database = useSqlDatabase('postgres');

for (const version of MAJOR_VERSIONS) describeFencedTransaction(registeredClient(getClientName(version), database));
