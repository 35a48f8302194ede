import { Locker } from 'nestjs-locked/core';
import type { Metrics } from './support/benchmark.js';
import { backendFromUrl } from '../test/support/clients/backend-from-url.js';
import { countPairs, keyName, timePairs } from './support/pairs.js';

export interface KeysOptions {
  readonly url: string;
  readonly ms: number;
}

/** Measures uncontended locks in one process, with 1, 64 and 1,000 concurrent keys. */
export async function lockKeys({ url, ms }: KeysOptions): Promise<Metrics> {
  const locks = new Locker(await backendFromUrl(url));
  const pair = async (key: string): Promise<void> => {
    const lease = await locks.acquire(key);
    await lease.release();
  };
  // Use every key once, so that the measurement does not include the cost of a key's first use.
  for (let i = 0; i < 1_000; i += 50) await Promise.all(Array.from({ length: 50 }, (_, j) => pair(keyName(i + j))));
  const single = await timePairs(ms, () => pair(keyName(0)));
  const [few, many] = [await countPairs(ms, 64, pair), await countPairs(ms, 1_000, pair)];
  await locks.close();
  return {
    '1 key, locks/s': single['pairs/s'] ?? NaN,
    'p50 µs': single['p50 µs'] ?? NaN,
    '64 keys, locks/s': few['pairs/s'] ?? NaN,
    '1,000 keys, locks/s': many['pairs/s'] ?? NaN,
  };
}
