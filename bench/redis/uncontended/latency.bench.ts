import { latency } from '../../test/support/proxy/toxics.js';
import { TcpProxy } from '../../test/support/proxy/tcp-proxy.js';
import type { Bench, Measure } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { calls, pings } from './far.work.js';
import { onRedis } from './on-redis.js';

const LATENCY_MS = 1;

function measureWithLatency(work: typeof calls, awaitRelease = true): Measure {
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
  name: 'Redis with network latency, sequential calls of using(), each on a new key',
  settings: `a proxy delays all data by ${String(LATENCY_MS)} ms in each direction; empty critical section`,
  contestants: {
    'one round trip (PING)': measureWithLatency(pings),
    'nestjs-locked': measureWithLatency(calls),
    'nestjs-locked, awaitRelease: false': measureWithLatency(calls, false),
  },
};
