import { latency } from '../../test/support/proxy/toxics.js';
import { TcpProxy } from '../../test/support/proxy/tcp-proxy.js';
import type { Bench, Measure } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { calls, pings } from './far.work.js';
import { onRedis } from './on-redis.js';

const LATENCY_MS = 1;

function far(work: typeof calls, awaitRelease = true): Measure {
  return ({ ms }) =>
    onRedis(async ({ url }) => {
      const proxy = await TcpProxy.start(url);
      proxy.add(latency({ latencyMs: LATENCY_MS }));
      try {
        return await inChild('redis/far.work', work, { url: proxy.url, ms, awaitRelease });
      } finally {
        await proxy.close();
      }
    });
}

export const redisFar: Bench = {
  name: 'Redis on another machine, one call of using() after another, each on a new key',
  settings: `a proxy delays all data by ${String(LATENCY_MS)} ms each way; the work takes no time`,
  contestants: {
    'one round trip (PING)': far(pings),
    'nestjs-locked': far(calls),
    'nestjs-locked, awaitRelease: false': far(calls, false),
  },
};
