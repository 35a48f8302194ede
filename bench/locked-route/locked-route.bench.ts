import { Applications, ROUTE_PROCESS, WARM_UP_REQUESTS } from '../http/applications.js';
import { CONNECTIONS } from '../http/requests.js';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark, Measure } from '../support/benchmark.js';
import { startChild } from '../support/child.js';
import { ROUTE_LOCKS, ROUTE_METRIC, type RouteLock } from './names.js';
import { serveLockedRoute } from './route.work.js';

/** What an application pays for a request that takes a free lock. */
export function lockedRoute(): Benchmark {
  const applications = new Applications();
  let redisUrl: string;
  const createCase =
    (lock: RouteLock): Measure =>
    async ({ ms }) => {
      const start = () => startChild('locked-route/route.work', serveLockedRoute, { lock, redisUrl }, ROUTE_PROCESS);
      return { [ROUTE_METRIC]: await applications.measureCpu(lock, start, ms) };
    };
  return {
    name: 'Redis, the CPU time of a locked HTTP route',
    settings:
      `a route on Express that only takes a lock, with ${String(CONNECTIONS)} connections and distinct keys; ` +
      `nestjs-locked with the default options; warm-up: ${String(WARM_UP_REQUESTS)} requests`,
    better: 'less',
    around: (runRounds) =>
      withRedis(async ({ url }) => {
        redisUrl = url;
        try {
          await runRounds();
        } finally {
          await applications.stop();
        }
      }),
    ownCases: ROUTE_LOCKS.slice(1),
    cases: Object.fromEntries(ROUTE_LOCKS.map((lock) => [lock, createCase(lock)])),
  };
}
