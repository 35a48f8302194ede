import { PostgresReplication } from '../../support/servers/postgres-replication.js';
import { describeStalledStandby } from './describe-stalls.js';

describe('postgres', () => {
  describeStalledStandby(() => PostgresReplication.start({ isSynchronous: true }));
});
