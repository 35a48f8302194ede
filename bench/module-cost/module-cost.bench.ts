import { prepareApplication, ROUTE_PROCESS, ROUTE_TURN_MS, WARM_UP_REQUESTS } from '../http/application.js';
import { CONNECTIONS } from '../http/requests.js';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark } from '../support/benchmark.js';
import { createContest, type StartCase } from '../support/contest.js';
import { COST_METRICS, INTERCEPTED, PLAIN } from './names.js';
import { type RouteOptions, serveEmptyRoute } from './route.work.js';

function createCase(options: Omit<RouteOptions, 'redisUrl'>): StartCase<{ readonly url: string }> {
  return async (processes, { url }) => {
    const input = { ...options, redisUrl: url };
    const application = await processes.start('module-cost/route.work', serveEmptyRoute, input, ROUTE_PROCESS);
    return await prepareApplication(application, COST_METRICS.cpu);
  };
}

/** What an application pays for `LockModule` before it takes any lock. */
export const moduleCost: Benchmark = {
  name: 'Redis, a NestJS application that takes no lock, with and without LockModule',
  settings:
    `an empty route on Express, with ${String(CONNECTIONS)} connections; warm-up: ${String(WARM_UP_REQUESTS)} requests; ` +
    'the interceptor is global, and only calls the handler',
  better: 'less',
  ...createContest({
    turnMs: ROUTE_TURN_MS,
    withServers: withRedis,
    cases: {
      [PLAIN.baseline]: createCase({ hasModule: false, hasInterceptor: false }),
      [PLAIN.subject]: createCase({ hasModule: true, hasInterceptor: false }),
      [INTERCEPTED.baseline]: createCase({ hasModule: false, hasInterceptor: true }),
      [INTERCEPTED.subject]: createCase({ hasModule: true, hasInterceptor: true }),
    },
  }),
};
