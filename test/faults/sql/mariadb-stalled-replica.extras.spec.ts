import { MariadbReplication } from '../../support/servers/mariadb-replication.js';
import { describeStalledStandby } from './describe-stalls.js';

describe('mariadb', () => {
  describeStalledStandby(() => MariadbReplication.start({ isSynchronous: true }));
});
