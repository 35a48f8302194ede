import type { Benchmark } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { type HeldKeys, holdKeys } from './held-keys.work.js';
import { scheduleJobs } from './jobs.work.js';
import type { BackendName } from './open-backend.js';
import { ROUND_TRIP_MS, withDistantServer } from './servers.js';

/** The requests arrive over less than the hold time, so that all keys are held together. */
const RAMP_MS = 5_000;
const HOLD_MS = 15_000;
const JOBS = 2_000;
const SETTINGS = `one process with the default options; a proxy adds ${String(ROUND_TRIP_MS)} ms to each round trip`;

/** The default of `quota.held`, and for a backend that cannot hold that many, a number that it can. */
const HELD_KEYS: readonly [BackendName, HeldKeys['mode'], ...keys: number[]][] = [
  ['redis', 'exclusive', 10_000],
  ['redis', 'shared', 10_000],
  ['postgres', 'exclusive', 10_000],
  ['postgres', 'shared', 10_000, 500],
  ['mariadb', 'exclusive', 10_000],
  ['mariadb', 'shared', 10_000, 500],
  ['mysql', 'exclusive', 10_000, 1_000],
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
  const heldKeys = HELD_KEYS.flatMap(([backend, mode, ...counts]) =>
    counts.map((keys) => [`${backend}-${mode}-${String(keys)}`, createHeldKeys(backend, mode, keys)] as const),
  );
  const jobs = JOB_LEADS.map(([backend, leadMs]) => [`${backend}-jobs`, createJobs(backend, leadMs)] as const);
  return Object.fromEntries([...heldKeys, ...jobs]);
}

function createHeldKeys(backend: BackendName, mode: HeldKeys['mode'], keys: number): Benchmark {
  const measure = (url: string) =>
    runInChild('rush/held-keys.work', holdKeys, { backend, url, keys, mode, rampMs: RAMP_MS, holdMs: HOLD_MS });
  return {
    name: `${backend}, ${String(keys)} ${mode} locks, requested within ${String(RAMP_MS / 1000)} s and held for ${String(HOLD_MS / 1000)} s`,
    settings: SETTINGS,
    better: 'less',
    cases: { [NESTJS_LOCKED]: () => withDistantServer(backend, measure) },
  };
}

function createJobs(backend: BackendName, leadMs: number): Benchmark {
  const measure = (url: string) => runInChild('rush/jobs.work', scheduleJobs, { backend, url, jobs: JOBS, leadMs });
  return {
    name: `${backend}, ${String(JOBS)} scheduleJob() calls for the same second`,
    settings: `${SETTINGS}; other calls: using() on a free key with a wait of 1 s, once(), jobStatus() and ping()`,
    better: 'less',
    cases: { [NESTJS_LOCKED]: () => withDistantServer(backend, measure) },
  };
}
