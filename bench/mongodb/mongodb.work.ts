import type { Measure } from '../support/benchmark.js';
import { openPair, ownKeyName, type PairOptions, preparePairs } from '../support/pairs.js';

/** One caller on one uncontended key. */
export async function lockOneKey(options: PairOptions): Promise<Measure> {
  const pair = await openPair(options);
  return await preparePairs(() => pair(ownKeyName(0)));
}
