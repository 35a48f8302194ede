import { describeFaults } from './describe-faults.js';
import { queueFaults } from './faults/queue.faults.js';
import { redisBackend } from './backends/redis.backend.js';
import { halfInQuickRun } from '../../support/rounds.js';

describeFaults('the Redis queue with the default lease', redisBackend, halfInQuickRun(0, queueFaults));
