import type { Measure } from '../support/benchmark.js';
import { openPair, ownKeyName, type PairOptions, preparePairs } from '../support/pairs.js';

/** One caller that uses each key only once, as with a key per order. */
export async function lockNewKeys(options: PairOptions): Promise<Measure> {
  const pair = await openPair(options);
  let last = 0;
  return await preparePairs(() => pair(ownKeyName(++last)));
}
