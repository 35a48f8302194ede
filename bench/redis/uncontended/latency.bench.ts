import { latency } from '../../../test/support/proxy/toxics.js';
import { TcpProxy } from '../../../test/support/proxy/tcp-proxy.js';
import type { Benchmark, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { timeCalls, timePings } from './latency.work.js';
import { withRedis } from '../support/with-redis.js';

const LATENCY_MS = 1;

function measureWithLatency(work: typeof timeCalls, awaitRelease = true): Measure {
  return ({ ms }) =>
    withRedis(async ({ url }) => {
      const proxy = await TcpProxy.start(url);
      proxy.add(latency({ latencyMs: LATENCY_MS }));
      try {
        return await runInChild('redis/uncontended/latency.work', work, { url: proxy.url, ms, awaitRelease });
      } finally {
        await proxy.close();
      }
    });
}

export const redisWithLatency: Benchmark = {
  name: 'Redis with network latency, sequential calls of using(), each on a new key',
  settings: `a proxy delays all data by ${String(LATENCY_MS)} ms in each direction; empty critical section`,
  cases: {
    'one round trip (PING)': measureWithLatency(timePings),
    'nestjs-locked': measureWithLatency(timeCalls),
    'nestjs-locked, awaitRelease: false': measureWithLatency(timeCalls, false),
  },
};
