import type { Benchmark, Metrics, Measure, Scale, Variants } from '../../support/benchmark.js';
import { CONTROL, type Subject, NESTJS_LOCKED } from '../../support/subject.js';

export type Run = (subject: Subject, scale: Scale) => Promise<Metrics>;

const RAW = { 'raw SET NX PX': 'raw' };
const PEERS = {
  'redlock@5': 'redlock',
  'redis-semaphore': 'redis-semaphore',
  'redlock-universal': 'redlock-universal',
  Verrou: 'verrou',
  'ioredis-lock': 'ioredis-lock',
  'simple-redis-mutex': 'simple-redis-mutex',
};
const RETRY_MS = [1, 10, 50];

export const PEER_SETTINGS =
  'ioredis 5, node-redis 5 for simple-redis-mutex; redlock-universal in its lean mode (it declares Node 22 but runs on 20)';

/** The cases of uncontended benchmarks, where the retry interval has no effect. */
export function uncontendedCases(run: Run): Benchmark['cases'] {
  return {
    ...pollingCases(10, run),
    'two minimal scripts': (scale) => run({ module: 'minimal-scripts', retryMs: 10 }, scale),
    [NESTJS_LOCKED]: (scale) => run({ module: NESTJS_LOCKED, retryMs: 10 }, scale),
  };
}

/**
 * The cases of contended benchmarks: the polling libraries at each retry interval, nestjs-locked with and without local
 * handover, and the negative control.
 */
export function contendedCases(run: Run): Benchmark['cases'] {
  return {
    ...mapPollingLibraries((module) => createRetryVariants(module, run)),
    ...nestjsLockedCases(run),
    ...controlCases(run),
  };
}

/** The polling libraries at one retry interval. */
export function pollingCases(retryMs: number, run: Run): Benchmark['cases'] {
  return mapPollingLibraries((module) => (scale) => run({ module, retryMs }, scale));
}

export function nestjsLockedCases(run: Run): Readonly<Record<string, Measure>> {
  return {
    [NESTJS_LOCKED]: (scale) => run({ module: NESTJS_LOCKED, retryMs: 10 }, scale),
    [`${NESTJS_LOCKED}, handover off`]: (scale) => run({ module: NESTJS_LOCKED, retryMs: 10, handOver: false }, scale),
  };
}

function controlCases(run: Run): Readonly<Record<string, Measure>> {
  return { 'no lock': (scale) => run({ module: CONTROL, retryMs: 10 }, scale) };
}

function mapPollingLibraries(createCase: (module: string) => Measure | Variants): Benchmark['cases'] {
  return Object.fromEntries(Object.entries({ ...RAW, ...PEERS }).map(([name, module]) => [name, createCase(module)]));
}

function createRetryVariants(module: string, run: Run): Variants {
  return Object.fromEntries(
    RETRY_MS.map((retryMs) => [`${String(retryMs)} ms`, (scale) => run({ module, retryMs }, scale)]),
  );
}
