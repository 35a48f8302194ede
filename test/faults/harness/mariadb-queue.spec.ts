import { rounds } from '../../support/rounds.js';
import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { mariadbStore } from './stores/sql.stores.js';

describeFaults('the MariaDB queue with the default lease', mariadbStore, queueFaults, {
  ms: rounds('queueFaultMs'),
  processes: rounds('queueFaultProcesses'),
});
