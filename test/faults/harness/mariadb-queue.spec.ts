import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { mariadbBackend } from './backends/sql.backends.js';
import { oneInQuickRun } from '../../support/rounds.js';

describeFaults('the MariaDB queue with the default lease', mariadbBackend, oneInQuickRun(3, queueFaults));
