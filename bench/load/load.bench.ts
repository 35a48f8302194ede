import { setTimeout as pause } from 'node:timers/promises';
import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import { withStandaloneMongodb } from '../mongodb/mongodb.bench.js';
import { withRedis } from '../redis/support/with-redis.js';
import { ENGINE_NAMES, SESSION_LOCKS } from '../sql/support/cases.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure, Metrics, Variants } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { countOverlaps } from '../support/grant-metrics.js';
import { StartBarrier } from '../support/start-barrier.js';
import { assertNoViolations, CONTROL, NESTJS_LOCKED, type Subject } from '../support/subject.js';
import { WORKLOAD_WARM_UP_MS } from '../support/warm-up.js';
import type { WithBackend } from '../support/with-backend.js';
import { listHolds, summariseRequests } from './load-metrics.js';
import { CONNECTIONS, serveRequests } from './load.work.js';
import { summariseTraffic } from './traffic.js';

/** Requests per second. With a 5 ms hold, they keep the key busy for about 15, 30 and 60 % of the time. */
const RATES = [30, 60, 120];
/** The lease and the wait are the defaults of nestjs-locked. All cases and rounds get the same arrivals. */
const WORKLOAD = { processes: 8, seed: 1, key: 'key', holdMs: 5, leaseMs: 10_000, waitMs: 15_000 };
const CROWD_PROCESSES = 32;
/** Further processes start one by one. If all loaded their modules at once, their first requests would time out. */
const START_INTERVAL_MS = 1_500;
/** The retry interval for cases in which it has no effect. */
const UNUSED_RETRY_MS = 10;

type CreateCase = (subject: Subject) => Measure;

interface Backend {
  readonly name: string;
  readonly withBackend: WithBackend;
  /** The adapter of nestjs-locked. */
  readonly module: string;
  readonly poolSize?: number;
  readonly peerSettings: string;
  peers(createCase: CreateCase): Benchmark['cases'];
}

const BACKENDS: Readonly<Record<string, Backend>> = {
  redis: {
    name: 'Redis',
    withBackend: (work) => withRedis(({ url }) => work(url)),
    module: NESTJS_LOCKED,
    peerSettings: 'the other locks retry after 1 ms',
    peers: (createCase) => ({
      'raw SET NX PX': createRetryVariants(createCase, 'raw', [1]),
      Verrou: createRetryVariants(createCase, 'verrou', [1]),
      'redis-semaphore': createRetryVariants(createCase, 'redis-semaphore', [1]),
    }),
  },
  postgres: sqlBackend('postgres'),
  mariadb: sqlBackend('mariadb'),
  mongodb: {
    name: 'standalone MongoDB',
    withBackend: withStandaloneMongodb,
    module: `mongodb/${NESTJS_LOCKED}`,
    peerSettings: 'journaled majority writes; the bare lock at the best of 1 and 5 ms',
    peers: (createCase) => ({
      'bare lock with polling': createRetryVariants(createCase, 'mongodb/document', [1, 5]),
    }),
  },
};

/** A busy key behind a load balancer, with one benchmark for each backend and rate, such as `redis-load-120`. */
export function loadBenchmarks(): Record<string, Benchmark> {
  const byRate = Object.fromEntries(
    Object.entries(BACKENDS).flatMap(([prefix, backend]) =>
      RATES.map((rate) => [`${prefix}-load-${String(rate)}`, createBenchmark(backend, rate)]),
    ),
  );
  // With this many processes, larger pools would exceed the server's connection limit.
  const alone = { ...sqlBackend('postgres'), poolSize: 2, peerSettings: 'except `poolSize: 2`', peers: () => ({}) };
  return { ...byRate, 'postgres-crowd-120': createBenchmark(alone, 120, CROWD_PROCESSES) };
}

function createBenchmark(backend: Backend, rate: number, processes = WORKLOAD.processes): Benchmark {
  const createCase: CreateCase =
    (subject) =>
    ({ ms }) =>
      backend.withBackend((url) => measureLoad(subject, { url, rate, ms, processes }));
  return {
    name: `${backend.name}, one key, ${String(rate)} requests/s at random on ${String(processes)} processes`,
    settings:
      `Poisson arrivals; held ${String(WORKLOAD.holdMs)} ms; nestjs-locked with the default options; ` +
      `${backend.peerSettings}; limit: a queue without overhead, with the same arrivals and hold times; ` +
      'waits include the timer delay; checks mutual exclusion',
    better: 'less',
    cases: {
      ...backend.peers(createCase),
      [NESTJS_LOCKED]: createCase({
        module: backend.module,
        retryMs: UNUSED_RETRY_MS,
        ...(backend.poolSize && { poolSize: backend.poolSize }),
      }),
      // The negative control needs no server, and its warm-up is enough to show that the check works.
      'no lock': () => measureLoad({ module: CONTROL, retryMs: UNUSED_RETRY_MS }, { url: '', rate, ms: 0, processes }),
    },
  };
}

async function measureLoad(
  subject: Subject,
  run: { url: string; rate: number; ms: number; processes: number },
): Promise<Metrics> {
  const input = { ...subject, ...WORKLOAD, ...run, ms: WORKLOAD_WARM_UP_MS + run.ms };
  const barrier = new StartBarrier(input.processes);
  const results = await Promise.all(
    Array.from({ length: input.processes }, async (_, index) => {
      if (index >= WORKLOAD.processes) await pause((index - WORKLOAD.processes + 1) * START_INTERVAL_MS);
      return await runInChild('load/load.work', serveRequests, { ...input, index }, barrier);
    }),
  );
  const logs = results.map(({ requests }) => requests);
  const overlaps = countOverlaps(listHolds(logs));
  assertNoViolations('two concurrent holders', overlaps, subject);
  const failures = new Set(logs.flat().flatMap(({ failure }) => failure ?? []));
  for (const failure of [...failures].slice(0, 3)) console.error(`  A call failed: ${failure}`);
  const from = (await barrier.startAt) + WORKLOAD_WARM_UP_MS;
  const calls = logs.flat().filter(({ called, hold }) => (hold?.granted ?? called) >= from).length;
  const perCall = summariseTraffic(
    results.map(({ traffic }) => traffic),
    calls,
  );
  return { ...summariseRequests(logs, { ...WORKLOAD, from }), ...perCall, overlaps };
}

function sqlBackend(engine: SqlEngine): Backend {
  const sessionLock = { module: 'sql/session-lock', retryMs: UNUSED_RETRY_MS, poolSize: CONNECTIONS };
  return {
    name: ENGINE_NAMES[engine],
    withBackend: (work) => withSqlServer(engine, work),
    module: `sql/${NESTJS_LOCKED}`,
    peerSettings: `${SESSION_LOCKS[engine]} with ${String(CONNECTIONS)} open connections per process`,
    peers: (createCase) => ({ [SESSION_LOCKS[engine]]: createCase(sessionLock) }),
  };
}

function createRetryVariants(createCase: CreateCase, module: string, intervalsMs: readonly number[]): Variants {
  return Object.fromEntries(intervalsMs.map((retryMs) => [`${String(retryMs)} ms`, createCase({ module, retryMs })]));
}
