import type { Benchmark } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { CUT, CUT_AND_CLOSE, type Fault, QUARTER_CORE } from './faults.js';
import { createHeldKeys } from './held-keys.bench.js';
import type { HeldKeys } from './held-keys.work.js';
import { scheduleJobs } from './jobs.work.js';
import type { BackendName } from './open-backend.js';
import { describeNetwork, measureOnServer, type Round } from './servers.js';
import { createFreeKeys } from './throughput.bench.js';

const ROUND_TRIP_MS = 5;
const RAMP_MS = 5_000;
const BURST_RAMP_MS = 3_000;
const JOBS = 2_000;

/** The default of `quota.held`, and for a backend that cannot hold that many, smaller numbers. */
const HELD_KEYS: readonly [BackendName, HeldKeys['mode'], ...keys: number[]][] = [
  ['redis', 'exclusive', 10_000],
  ['redis', 'shared', 10_000],
  ['postgres', 'exclusive', 10_000],
  ['postgres', 'shared', 10_000, 500],
  ['mariadb', 'exclusive', 10_000],
  ['mariadb', 'shared', 10_000, 500],
  ['mysql', 'exclusive', 10_000, 1_000],
  ['mysql', 'shared', 3_000, 2_000, 1_500, 1_000],
  ['mongodb', 'exclusive', 10_000, 200],
  ['cassandra', 'exclusive', 10_000, 200],
  ['zookeeper', 'exclusive', 10_000, 500],
];

/** The time from the startup to the tick, in which the jobs create their records. */
const JOB_LEADS: readonly [BackendName, leadMs: number][] = [
  ['redis', 3_000],
  ['postgres', 22_000],
  ['mariadb', 22_000],
];

/** Many keys or jobs at once, with names such as `postgres-exclusive-10000` and `postgres-jobs`. */
export function rushBenchmarks(): Record<string, Benchmark> {
  const benchmarks: Record<string, Benchmark> = {
    'mongodb-burst': createBurst('mongodb', 10_000, 0),
    'mongodb-replica-burst': createBurst('mongodb-replica', 10_000, 0),
    'mongodb-replica-burst-20ms': createBurst('mongodb-replica', 10_000, 20),
    'mongodb-replica-burst-300ms': createBurst('mongodb-replica', 5_000, 300),
    'mongodb-replica-starved': createBurst('mongodb-replica', 10_000, 0, QUARTER_CORE),
    // Requests to mongos are not batched, like those of Cassandra and of custom adapters.
    'mongodb-sharded-burst': createBurst('mongodb-sharded', 10_000, 0),
    'mongodb-callers-64': createFreeKeys({ backend: 'mongodb', roundTripMs: 0 }, 64),
    'mongodb-replica-callers-64': createFreeKeys({ backend: 'mongodb-replica', roundTripMs: 0 }, 64),
    'mongodb-replica-callers-24-100ms': createFreeKeys({ backend: 'mongodb-replica', roundTripMs: 100 }, 24),
  };

  for (const [backend, mode, ...counts] of HELD_KEYS) {
    for (const keys of counts) {
      const load = { backend, mode, keys, rampMs: RAMP_MS, roundTripMs: ROUND_TRIP_MS };
      benchmarks[`${backend}-${mode}-${String(keys)}`] = createHeldKeys(load);
    }
  }
  for (const keys of [1_000, 750, 500, 250]) {
    const load = { backend: 'mysql', mode: 'shared', keys, rampMs: RAMP_MS, roundTripMs: 20 } as const;
    benchmarks[`mysql-shared-${String(keys)}-20ms`] = createHeldKeys(load);
  }
  for (const backend of ['mongodb-replica', 'redis', 'postgres', 'mysql'] as const) {
    benchmarks[`${backend}-cut`] = createBurst(backend, 500, 20, CUT);
    benchmarks[`${backend}-cut-close`] = createBurst(backend, 500, 20, CUT_AND_CLOSE);
  }
  for (const [backend, leadMs] of JOB_LEADS) benchmarks[`${backend}-jobs`] = createJobs(backend, leadMs);
  return benchmarks;
}

function createBurst(backend: BackendName, keys: number, roundTripMs: number, fault?: Fault): Benchmark {
  return createHeldKeys({ backend, roundTripMs, keys, mode: 'exclusive', rampMs: BURST_RAMP_MS }, fault);
}

function createJobs(backend: BackendName, leadMs: number): Benchmark {
  const network = { backend, roundTripMs: ROUND_TRIP_MS };
  const measure = ({ target }: Round) => runInChild('rush/jobs.work', scheduleJobs, { ...target, jobs: JOBS, leadMs });
  return {
    name: `${backend}, ${String(JOBS)} scheduleJob() calls for the same second`,
    settings: `one process with the default options; ${describeNetwork(network)}; other calls: using() on a free key with a wait of 1 s, once(), jobStatus() and ping()`,
    better: 'less',
    ...measureOnServer(network, measure),
  };
}
