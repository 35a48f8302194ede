import type { Benchmark, Measure } from '../../support/benchmark.js';
import { summariseGrants, countGrantsPerWorker } from '../../support/grant-metrics.js';
import { type Subject, NESTJS_LOCKED, assertLibraryGuarantee } from '../../support/subject.js';
import { runProcesses } from '../support/run-processes.js';

const PERMITS = 5;
const WORKERS = 25;

const createCase =
  (subject: Subject): Measure =>
  async ({ ms }) => {
    const processes = Array.from({ length: 4 }, () => WORKERS);
    const { logs, commandsPerGrant } = await runProcesses(subject, { processes, ms, permits: PERMITS });
    assertLibraryGuarantee(
      'a worker was starved',
      countGrantsPerWorker(logs, WORKERS).filter((grants) => grants === 0).length,
      subject,
    );
    return { ...summariseGrants(logs, { workers: WORKERS, ms }), 'commands/grant': commandsPerGrant };
  };

export const redisPermits: Benchmark = {
  name: 'Redis, five permits, 4 processes × 25 workers',
  settings: 'empty critical section; redis-semaphore at the best of 1, 10 and 50 ms; checks for at most 5 holders',
  better: 'more',
  cases: {
    'redis-semaphore': Object.fromEntries(
      [1, 10, 50].map((retryMs) => [`${String(retryMs)} ms`, createCase({ module: 'redis-semaphore', retryMs })]),
    ),
    [NESTJS_LOCKED]: createCase({ module: NESTJS_LOCKED, retryMs: 10 }),
  },
};
