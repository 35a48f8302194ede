import type { Benchmark } from '../../support/benchmark.js';
import { getGrantRate, listWaitTimes } from '../../support/grant-metrics.js';
import { percentile } from '../../support/statistics.js';
import { runProcesses } from '../support/run-processes.js';
import { nestjsLockedCases } from '../support/cases.js';

const BUSY_WORKERS = 100;

export const redisUnequal: Benchmark = {
  name: `Redis, one key, ${String(BUSY_WORKERS)} workers in one process against 1 in another`,
  settings: `wait time of the single worker; its fair share is one turn in ${String(BUSY_WORKERS + 1)} at the total grant rate; nestjs-locked: 64 turns, 25 ms`,
  cases: nestjsLockedCases(async (subject, { ms }) => {
    const { logs } = await runProcesses(subject, { processes: [BUSY_WORKERS, 1], ms });
    const waits = listWaitTimes(logs.slice(1));
    const rate = getGrantRate(logs, ms);
    const shareMs = ((BUSY_WORKERS + 1) / rate) * 1000;
    const meanMs = waits.reduce((sum, wait) => sum + wait, 0) / waits.length;
    return {
      'mean wait ÷ share': meanMs / shareMs,
      'share ms': shareMs,
      'wait p50 ms': percentile(waits, 50),
      'wait p99 ms': percentile(waits, 99),
      'grants/s': rate,
    };
  }),
};
