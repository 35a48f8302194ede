import type { Benchmark, Metrics } from '../../support/benchmark.js';
import { summariseGrants, countGrantsPerWorker } from '../../support/grant-metrics.js';
import { assertLibraryGuarantee } from '../../support/subject.js';
import { dropWarmUp, WORKLOAD_WARM_UP_MS } from '../../support/warm-up.js';
import { runProcesses, WAIT_MS } from '../support/run-processes.js';
import { contendedCases, PEER_SETTINGS, type Run } from '../support/cases.js';

const SETTINGS =
  `empty critical section; wait ${String(WAIT_MS / 1000)} s; polling libraries at the best of 1, 10 and 50 ms; nestjs-locked: 64 turns, 25 ms; ` +
  `checks mutual exclusion; ${PEER_SETTINGS}`;

const measureContention =
  (processes: number, workers: number): Run =>
  async (subject, { ms }): Promise<Metrics> => {
    const workerCounts = Array.from({ length: processes }, () => workers);
    const { logs, commandsPerGrant, timedOut, expired } = await runProcesses(subject, {
      processes: workerCounts,
      ms: WORKLOAD_WARM_UP_MS + ms,
    });
    const starved = countGrantsPerWorker(logs, workers).filter((grants) => grants === 0).length;
    assertLibraryGuarantee('a worker was starved', starved, subject);
    const metrics = summariseGrants(dropWarmUp(logs), { workers, ms });
    return { ...metrics, 'commands/grant': commandsPerGrant, starved, 'timed out': timedOut, expired };
  };

export const redisOneProcess: Benchmark = {
  name: 'Redis, one key, 1 process × 100 workers',
  settings: SETTINGS,
  better: 'more',
  cases: contendedCases(measureContention(1, 100)),
};

export const redisContended: Benchmark = {
  name: 'Redis, one key, 4 processes × 25 workers',
  settings: SETTINGS,
  better: 'more',
  cases: contendedCases(measureContention(4, 25)),
};
