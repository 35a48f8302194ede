import type { Benchmark, Scale } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { measureDrift, measureLeaks } from './soak.work.js';
import { withRedis } from '../support/with-redis.js';

const PROCESSES = 4;
const WORKERS = 25;
const MAX_LEAD_MS = 1_000;
const KEYS = 100_000;
const MIB = 2 ** 20;

export const redisDrift: Benchmark = {
  name: `Redis, token drift on one key under sustained contention, ${String(PROCESSES)} processes × ${String(WORKERS)} workers`,
  settings: `how far tokens run ahead of the server's clock, sampled once a second; must stay below ${String(MAX_LEAD_MS)} ms; see --drift-seconds`,
  cases: {
    'nestjs-locked': ({ driftMs }) =>
      withRedis(async ({ url }) => {
        const barrier = new StartBarrier(PROCESSES);
        const input = { url, workers: WORKERS, ms: driftMs };
        const results = await Promise.all(
          Array.from({ length: PROCESSES }, () => runInChild('redis/soak/soak.work', measureDrift, input, barrier)),
        );
        const lead = Math.max(...results.flatMap(({ leadsMs }) => leadsMs));
        if (!(lead < MAX_LEAD_MS)) throw new Error(`Tokens ran ${Math.round(lead)} ms ahead of the server's clock.`);
        const grants = results.reduce((sum, result) => sum + result.grants, 0);
        return { 'largest lead ms': lead, 'grants/s': grants / (driftMs / 1000) };
      }),
  },
};

const runLeakCheck = async ({ grants }: Scale): ReturnType<typeof measureLeaks> =>
  withRedis(({ url }) => runInChild('redis/soak/soak.work', measureLeaks, { url, grants, keys: KEYS }));

export const redisMemory: Benchmark = {
  name: `Redis, many grants on up to ${KEYS.toLocaleString('en')} keys`,
  settings:
    'memory after ÷ before; token floors, which expire after a day, are deleted first; no other key may remain; see --grants',
  cases: {
    'nestjs-locked': async (scale) => {
      const { heapBefore, heapAfter, serverBefore, serverAfter, remainingKeys } = await runLeakCheck(scale);
      if (remainingKeys > 0) throw new Error(`${remainingKeys} keys other than token floors remained in Redis.`);
      return {
        'heap, after ÷ before': heapAfter / heapBefore,
        'heap MiB': heapAfter / MIB,
        'server, after ÷ before': serverAfter / serverBefore,
        'server MiB': serverAfter / MIB,
      };
    },
  },
};
