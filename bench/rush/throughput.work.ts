import { Locker } from 'nestjs-locked/core';
import type { Metrics } from '../support/benchmark.js';
import { countPairs } from '../support/pairs.js';
import { openBackend, type Target } from './open-backend.js';

/** One caller for each key, which acquires and releases it in a loop. */
interface Callers extends Target {
  readonly keys: number;
  readonly ms: number;
}

export async function lockFreeKeys({ keys, ms, ...target }: Callers): Promise<Metrics> {
  const locker = new Locker(await openBackend(target));
  await locker.ping();
  const metrics = await countPairs(ms, keys, (key) => locker.using(target.prefix + key, () => undefined));
  await locker.close();
  return metrics;
}
