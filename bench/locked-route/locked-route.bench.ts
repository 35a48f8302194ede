import { prepareApplication, ROUTE_PROCESS, ROUTE_TURN_MS, WARM_UP_REQUESTS } from '../http/application.js';
import { CONNECTIONS } from '../http/requests.js';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark } from '../support/benchmark.js';
import { createContest, type StartCase } from '../support/contest.js';
import { ROUTE_LOCKS, ROUTE_METRIC, type RouteLock } from './names.js';
import { serveLockedRoute } from './route.work.js';

function createCase(lock: RouteLock): StartCase<{ readonly url: string }> {
  return async (processes, { url }) => {
    const input = { lock, redisUrl: url };
    const application = await processes.start('locked-route/route.work', serveLockedRoute, input, ROUTE_PROCESS);
    return await prepareApplication(application, ROUTE_METRIC);
  };
}

/** What an application pays for a request that takes a free lock. */
export const lockedRoute: Benchmark = {
  name: 'Redis, the CPU time of a locked HTTP route',
  settings:
    `a route on Express that only takes a lock, with ${String(CONNECTIONS)} connections and distinct keys; ` +
    `nestjs-locked with the default options; warm-up: ${String(WARM_UP_REQUESTS)} requests`,
  better: 'less',
  ownCases: ROUTE_LOCKS.slice(1),
  ...createContest({
    turnMs: ROUTE_TURN_MS,
    withServers: withRedis,
    cases: Object.fromEntries(ROUTE_LOCKS.map((lock) => [lock, createCase(lock)])),
  }),
};
