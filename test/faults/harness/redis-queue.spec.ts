import { rounds } from '../../support/rounds.js';
import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { redisStore } from './stores/redis.store.js';

describeFaults('the Redis queue with the default lease', redisStore, queueFaults, {
  ms: rounds('queueFaultMs'),
  processes: rounds('queueFaultProcesses'),
});
