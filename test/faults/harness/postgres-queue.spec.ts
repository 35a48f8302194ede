import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { postgresBackend } from './backends/sql.backends.js';
import { oneInQuickRun } from '../../support/rounds.js';

describeFaults('the PostgreSQL queue with the default lease', postgresBackend, oneInQuickRun(1, queueFaults));
