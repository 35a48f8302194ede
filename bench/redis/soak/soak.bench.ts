import type { Bench, Scale } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { StartingLine } from '../support/starting-line.js';
import { drift, leaks } from './lasting.work.js';
import { onRedis } from './on-redis.js';

const PROCESSES = 4;
const WORKERS = 25;
const MAX_LEAD_MS = 1_000;
const KEYS = 100_000;
const MIB = 2 ** 20;

export const redisDrift: Bench = {
  name: `Redis, token drift on one key under sustained contention, ${String(PROCESSES)} processes × ${String(WORKERS)} workers`,
  settings: `how far tokens run ahead of the server's clock, sampled once a second; must stay below ${String(MAX_LEAD_MS)} ms; see --drift-seconds`,
  contestants: {
    'nestjs-locked': ({ driftMs }) =>
      onRedis(async ({ url }) => {
        const line = new StartingLine(PROCESSES);
        const input = { url, workers: WORKERS, ms: driftMs };
        const results = await Promise.all(
          Array.from({ length: PROCESSES }, () => inChild('redis/lasting.work', drift, input, line)),
        );
        const lead = Math.max(...results.flatMap(({ leadsMs }) => leadsMs));
        if (!(lead < MAX_LEAD_MS)) throw new Error(`Tokens ran ${Math.round(lead)} ms ahead of the server's clock.`);
        const grants = results.reduce((sum, result) => sum + result.grants, 0);
        return { 'largest lead ms': lead, 'grants/s': grants / (driftMs / 1000) };
      }),
  },
};

const runLeakCheck = async ({ grants }: Scale): ReturnType<typeof leaks> =>
  onRedis(({ url }) => inChild('redis/lasting.work', leaks, { url, grants, keys: KEYS }));

export const redisMemory: Bench = {
  name: `Redis, many grants on up to ${KEYS.toLocaleString('en')} keys`,
  settings:
    'memory after ÷ before; token floors, which expire after a day, are deleted first; no other key may remain; see --grants',
  contestants: {
    'nestjs-locked': async (scale) => {
      const { heapBefore, heapAfter, serverBefore, serverAfter, left } = await runLeakCheck(scale);
      if (left > 0) throw new Error(`${left} keys other than token floors remained in Redis.`);
      return {
        'heap, after ÷ before': heapAfter / heapBefore,
        'heap MiB': heapAfter / MIB,
        'server, after ÷ before': serverAfter / serverBefore,
        'server MiB': serverAfter / MIB,
      };
    },
  },
};
