import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import { withReplicaSet } from '../mongodb/with-mongodb.js';
import { withRedis } from '../redis/with-redis.js';
import { ENGINE_NAMES, SESSION_LOCKS } from '../sql/support/cases.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure, Metrics, Variants } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { countOverlaps } from '../support/grant-metrics.js';
import { StartBarrier } from '../support/start-barrier.js';
import { assertNoViolations, CONTROL, NESTJS_LOCKED, type Subject } from '../support/subject.js';
import { listHolds, summariseRequests } from './load-metrics.js';
import { CONNECTIONS, serveRequests } from './load.work.js';

/** The lease and the wait are the defaults of nestjs-locked. All cases and rounds get the same arrivals. */
const WORKLOAD = { processes: 8, seed: 1, key: 'key', holdMs: 5, leaseMs: 10_000, waitMs: 15_000 };
/** The waits of the first requests do not count. This is too short for V8 to optimise the code of any lock. */
const WARM_UP_MS = 1_000;
/** The retry interval for cases in which it has no effect. */
const UNUSED_RETRY_MS = 10;

type CreateCase = (subject: Subject) => Measure;

interface Backend {
  readonly name: string;
  /** Requests per second. With a 5 ms hold, 120 keep the key busy for about 60 % of the time. */
  readonly rate: number;
  /** Runs `work` with the URL of a temporary backend. */
  readonly withBackend: (work: (url: string) => Promise<Metrics>) => Promise<Metrics>;
  /** The adapter of nestjs-locked. */
  readonly module: string;
  readonly peerSettings: string;
  peers(createCase: CreateCase): Benchmark['cases'];
}

const BACKENDS: Readonly<Record<string, Backend>> = {
  redis: {
    name: 'Redis',
    rate: 120,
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
    name: 'MongoDB replica set of one member',
    rate: 60,
    withBackend: withReplicaSet,
    module: `mongodb/${NESTJS_LOCKED}`,
    peerSettings: 'journaled majority writes; the bare lock at the best of 5 and 20 ms',
    peers: (createCase) => ({
      // Every waiter polls. If the interval is too short, their failed inserts delay the holder's release, so more callers
      // wait and poll, until most of them time out.
      'bare lock with polling': createRetryVariants(createCase, 'mongodb/document', [5, 20]),
    }),
  },
};

/** A busy key behind a load balancer, with one benchmark for each backend, such as `redis-load-120`. */
export function loadBenchmarks(): Record<string, Benchmark> {
  return Object.fromEntries(
    Object.entries(BACKENDS).map(([prefix, backend]) => [
      `${prefix}-load-${String(backend.rate)}`,
      createBenchmark(backend),
    ]),
  );
}

function createBenchmark(backend: Backend): Benchmark {
  const { rate } = backend;
  const createCase: CreateCase =
    (subject) =>
    ({ ms }) =>
      backend.withBackend((url) => measureLoad(subject, { url, rate, ms }));
  return {
    name: `${backend.name}, one key, ${String(rate)} requests/s at random on ${String(WORKLOAD.processes)} processes`,
    settings:
      `Poisson arrivals; held ${String(WORKLOAD.holdMs)} ms; nestjs-locked with the default options; ` +
      `${backend.peerSettings}; limit: a queue without overhead, with the same arrivals and hold times; ` +
      'waits include the timer delay; checks mutual exclusion',
    better: 'less',
    cases: {
      ...backend.peers(createCase),
      [NESTJS_LOCKED]: createCase({ module: backend.module, retryMs: UNUSED_RETRY_MS }),
      // The negative control needs no server, and its warm-up is enough to show that the check works.
      'no lock': () => measureLoad({ module: CONTROL, retryMs: UNUSED_RETRY_MS }, { url: '', rate, ms: 0 }),
    },
  };
}

async function measureLoad(subject: Subject, run: { url: string; rate: number; ms: number }): Promise<Metrics> {
  const input = { ...subject, ...WORKLOAD, ...run, ms: WARM_UP_MS + run.ms };
  const barrier = new StartBarrier(input.processes);
  const logs = await Promise.all(
    Array.from({ length: input.processes }, (_, index) =>
      runInChild('load/load.work', serveRequests, { ...input, index }, barrier),
    ),
  );
  const overlaps = countOverlaps(listHolds(logs));
  assertNoViolations('two concurrent holders', overlaps, subject);
  const failures = new Set(logs.flat().flatMap(({ failure }) => failure ?? []));
  for (const failure of [...failures].slice(0, 3)) console.error(`  A call failed: ${failure}`);
  const from = (await barrier.startAt) + WARM_UP_MS;
  return { ...summariseRequests(logs, { ...WORKLOAD, from }), overlaps };
}

function sqlBackend(engine: SqlEngine): Backend {
  const sessionLock = { module: 'sql/session-lock', retryMs: UNUSED_RETRY_MS, poolSize: CONNECTIONS };
  return {
    name: ENGINE_NAMES[engine],
    rate: 120,
    withBackend: (work) => withSqlServer(engine, work),
    module: `sql/${NESTJS_LOCKED}`,
    peerSettings: `${SESSION_LOCKS[engine]} with ${String(CONNECTIONS)} open connections per process`,
    peers: (createCase) => ({ [SESSION_LOCKS[engine]]: createCase(sessionLock) }),
  };
}

function createRetryVariants(createCase: CreateCase, module: string, intervalsMs: readonly number[]): Variants {
  return Object.fromEntries(intervalsMs.map((retryMs) => [`${String(retryMs)} ms`, createCase({ module, retryMs })]));
}
