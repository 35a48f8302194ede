import { Locker } from 'nestjs-locked/core';
import type { Figures } from './support/bench.js';
import { storeOf } from '../test/support/clients/store-of.js';
import { countPairs, nameOf, timePairs } from './support/pairs.js';

export interface Keys {
  readonly url: string;
  readonly ms: number;
}

/** One process takes locks that nobody else wants: one after another, and 64 and 1,000 at a time. */
export async function lockKeys({ url, ms }: Keys): Promise<Figures> {
  const locks = new Locker(await storeOf(url));
  const pair = async (key: string): Promise<void> => {
    const lease = await locks.acquire(key);
    await lease.release();
  };
  // No key is new while it is measured.
  for (let i = 0; i < 1_000; i += 50) await Promise.all(Array.from({ length: 50 }, (_, j) => pair(nameOf(i + j))));
  const one = await timePairs(ms, () => pair(nameOf(0)));
  const [few, many] = [await countPairs(ms, 64, pair), await countPairs(ms, 1_000, pair)];
  await locks.close();
  return {
    '1 key, locks/s': one['pairs/s'] ?? NaN,
    'p50 µs': one['p50 µs'] ?? NaN,
    '64 keys, locks/s': few['pairs/s'] ?? NaN,
    '1,000 keys, locks/s': many['pairs/s'] ?? NaN,
  };
}
