import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { redisBackend } from './backends/redis.backend.js';

describeFaults('the Redis queue with the default lease', redisBackend, queueFaults);
