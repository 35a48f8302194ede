import { Locker } from 'nestjs-locked/core';
import type { Metrics } from '../support/benchmark.js';
import { countPairs, type Pair } from '../support/pairs.js';
import { openBackend, type Target } from './open-backend.js';

/** One caller for each key, which acquires and releases it in a loop. */
interface Callers extends Target {
  readonly keys: number;
  readonly ms: number;
}

export async function lockFreeKeys({ keys, ms, ...target }: Callers): Promise<Metrics> {
  const locker = new Locker(await openBackend(target));
  await locker.ping();
  const pair: Pair = (key) => locker.using(target.prefix + key, () => undefined);
  // The first run is the warm-up.
  await countPairs(ms, keys, pair);
  const metrics = await countPairs(ms, keys, pair);
  await locker.close();
  return metrics;
}
