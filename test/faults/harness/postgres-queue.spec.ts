import { rounds } from '../../support/rounds.js';
import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { postgresStore } from './stores/sql.stores.js';

describeFaults('the PostgreSQL queue with the default lease', postgresStore, queueFaults, {
  ms: rounds('queueFaultMs'),
  processes: rounds('queueFaultProcesses'),
});
