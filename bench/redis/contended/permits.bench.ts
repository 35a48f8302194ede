import type { Bench, Measure } from '../support/bench.js';
import { crowdFigures, grantsOf } from '../support/crowd.figures.js';
import { type Entrant, OURS, weMustNot } from '../support/entrant.js';
import { crowds } from './crowds.js';

const PERMITS = 5;
const WORKERS = 25;

const createCase =
  (entrant: Entrant): Measure =>
  async ({ ms }) => {
    const processes = Array.from({ length: 4 }, () => WORKERS);
    const { logs, commandsPerGrant } = await crowds(entrant, { processes, ms, permits: PERMITS });
    weMustNot('a worker was starved', grantsOf(logs, WORKERS).filter((grants) => grants === 0).length, entrant);
    return { ...crowdFigures(logs, { workers: WORKERS, ms }), 'commands/grant': commandsPerGrant };
  };

export const redisPermits: Bench = {
  name: 'Redis, five permits, 4 processes × 25 workers',
  settings: 'empty critical section; redis-semaphore at the best of 1, 10 and 50 ms; checks for at most 5 holders',
  better: 'more',
  contestants: {
    'redis-semaphore': Object.fromEntries(
      [1, 10, 50].map((retryMs) => [`${String(retryMs)} ms`, createCase({ module: 'redis-semaphore', retryMs })]),
    ),
    [OURS]: createCase({ module: OURS, retryMs: 10 }),
  },
};
