import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { mariadbBackend } from './backends/sql.backends.js';

describeFaults('the MariaDB queue with the default lease', mariadbBackend, queueFaults);
