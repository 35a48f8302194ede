import type { Bench, Figures, Scale } from '../support/bench.js';
import { CONTROL, type Entrant, OURS } from '../support/entrant.js';

export type ZookeeperRun = (entrant: Entrant, scale: Scale) => Promise<Figures>;

const LOCKED = `zookeeper/${OURS}`;
/** ZooKeeper clients use watches, so the retry interval has no effect. */
const NO_POLLING = { retryMs: 0 };
const TURNS = 8;

export const SETTINGS =
  'one server without fsync (forceSync=no); Curator 5 with InterProcessMutex, kazoo 2 with Lock, a thread per worker; ' +
  'each client and the server warm up for 6 s';

/** Curator, kazoo and nestjs-locked with their default settings. */
export function uncontendedField(run: ZookeeperRun): Bench['contestants'] {
  return {
    Curator: (scale) => run({ ...NO_POLLING, module: 'curator' }, scale),
    kazoo: (scale) => run({ ...NO_POLLING, module: 'kazoo' }, scale),
    [OURS]: (scale) => run({ ...NO_POLLING, module: LOCKED }, scale),
  };
}

/**
 * The cases of contended benchmarks: Curator, kazoo, nestjs-locked with local handover off, limited and at its default,
 * and the negative control.
 */
export function contendedField(run: ZookeeperRun): Bench['contestants'] {
  const { [OURS]: withDefaults, ...peers } = uncontendedField(run);
  return {
    ...peers,
    [`${OURS}, handover off`]: (scale) => run({ ...NO_POLLING, module: LOCKED, handOver: false }, scale),
    [`${OURS}, ${String(TURNS)} turns`]: (scale) =>
      run({ ...NO_POLLING, module: LOCKED, handOver: { turns: TURNS } }, scale),
    ...(withDefaults && { [OURS]: withDefaults }),
    'no lock': (scale) => run({ ...NO_POLLING, module: CONTROL }, scale),
  };
}
