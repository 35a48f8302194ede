import { holdKeys } from './held.work.js';
import { withRedis } from './redis/support/with-redis.js';
import type { Benchmark, Metrics } from './support/benchmark.js';
import { runInChild } from './support/child.js';

/** How long to measure: one default lease, which covers three renewals. */
const DURATION_MS = 10_000;

async function measureHeldKeys(keys: number, url?: string): Promise<Metrics> {
  const { cpu, grantedMs } = await runInChild('held.work', holdKeys, {
    keys,
    ms: DURATION_MS,
    ...(url !== undefined && { url }),
  });
  return { '% of a core': 100 * cpu, 'all granted after ms': grantedMs };
}

export const manyHeld: Benchmark = {
  name: 'Many keys held by one process',
  settings: 'acquired concurrently, then held and renewed with the default lease; quota raised',
  cases: {
    'memory, 10,000 keys': () => measureHeldKeys(10_000),
    'memory, 50,000 keys': () => measureHeldKeys(50_000),
    'Redis, 10,000 keys': () => withRedis(({ url }) => measureHeldKeys(10_000, url)),
    'Redis, 50,000 keys': () => withRedis(({ url }) => measureHeldKeys(50_000, url)),
  },
};
