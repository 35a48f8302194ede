import type { Benchmark, Metrics, Scale } from '../support/benchmark.js';
import { CONTROL, type Subject, NESTJS_LOCKED } from '../support/subject.js';

export type ZookeeperRun = (subject: Subject, scale: Scale) => Promise<Metrics>;

const LOCKED = `zookeeper/${NESTJS_LOCKED}`;
/** ZooKeeper clients use watches, so the retry interval has no effect. */
const NO_POLLING = { retryMs: 0 };
const TURNS = 8;

export const SETTINGS =
  'one server without fsync (forceSync=no); Curator 5 with InterProcessMutex, kazoo 2 with Lock, a thread per worker; ' +
  'each client and the server warm up for 6 s';

/** Curator, kazoo and nestjs-locked with their default settings. */
export function uncontendedCases(run: ZookeeperRun): Benchmark['cases'] {
  return {
    Curator: (scale) => run({ ...NO_POLLING, module: 'curator' }, scale),
    kazoo: (scale) => run({ ...NO_POLLING, module: 'kazoo' }, scale),
    [NESTJS_LOCKED]: (scale) => run({ ...NO_POLLING, module: LOCKED }, scale),
  };
}

/**
 * The cases of contended benchmarks: Curator, kazoo, nestjs-locked with local handover off, limited and at its default,
 * and the negative control.
 */
export function contendedCases(run: ZookeeperRun): Benchmark['cases'] {
  const { [NESTJS_LOCKED]: withDefaults, ...peers } = uncontendedCases(run);
  return {
    ...peers,
    [`${NESTJS_LOCKED}, handover off`]: (scale) => run({ ...NO_POLLING, module: LOCKED, handOver: false }, scale),
    [`${NESTJS_LOCKED}, ${String(TURNS)} turns`]: (scale) =>
      run({ ...NO_POLLING, module: LOCKED, handOver: { turns: TURNS } }, scale),
    ...(withDefaults && { [NESTJS_LOCKED]: withDefaults }),
    'no lock': (scale) => run({ ...NO_POLLING, module: CONTROL }, scale),
  };
}
