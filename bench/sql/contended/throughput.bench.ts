import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark } from '../../support/benchmark.js';
import { summariseGrants, countGrantsPerWorker } from '../../support/grant-metrics.js';
import { assertLibraryGuarantee } from '../../support/subject.js';
import { dropWarmUp, WORKLOAD_WARM_UP_MS } from '../../support/warm-up.js';
import { runProcesses, WAIT_MS } from '../support/run-processes.js';
import { contendedCases, SESSION_LOCKS, type SqlRun, ENGINE_NAMES } from '../support/cases.js';

const PROCESSES = 4;
const WORKERS = 25;

const measureContention: SqlRun = async (engine, subject, { ms }) => {
  const size = { processes: PROCESSES, workers: WORKERS, ms: WORKLOAD_WARM_UP_MS + ms };
  const { logs, statementsPerGrant, timedOut, expired, deadlocks } = await runProcesses(engine, subject, size);
  const starved = countGrantsPerWorker(logs, WORKERS).filter((grants) => grants === 0).length;
  assertLibraryGuarantee('a worker was starved', starved, subject);
  const metrics = summariseGrants(dropWarmUp(logs), { workers: WORKERS, ms });
  return { ...metrics, 'statements/grant': statementsPerGrant, starved, 'timed out': timedOut, expired, deadlocks };
};

export function sqlContended(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, one key, ${String(PROCESSES)} processes × ${String(WORKERS)} workers`,
    settings:
      `empty critical section; wait ${String(WAIT_MS / 1000)} s; ${SESSION_LOCKS[engine]} with a connection per worker; ` +
      'Verrou at the best of 1, 10 and 50 ms; nestjs-locked: 64 turns, 25 ms, 5 connections per process; ' +
      'checks mutual exclusion and increasing tokens; statements counted in the driver',
    better: 'more',
    cases: contendedCases(engine, measureContention),
  };
}
