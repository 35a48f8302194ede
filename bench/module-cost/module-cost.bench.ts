import { Applications, ROUTE_PROCESS, WARM_UP_REQUESTS } from '../http/applications.js';
import { CONNECTIONS } from '../http/requests.js';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark, Measure, Metrics } from '../support/benchmark.js';
import { runInChild, startChild } from '../support/child.js';
import { median } from '../support/statistics.js';
import { measureImports } from './import.work.js';
import { COST_METRICS, INTERCEPTED, PLAIN } from './names.js';
import { type RouteOptions, serveEmptyRoute } from './route.work.js';

const NESTJS_PACKAGES = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-express'];
const IMPORT_PROCESSES = 3;

/** Imports the packages in several processes, one after another, and returns the medians. */
async function measureMedianImports(hasModule: boolean): Promise<Metrics> {
  const packages = hasModule ? [...NESTJS_PACKAGES, 'nestjs-locked'] : NESTJS_PACKAGES;
  const results: Metrics[] = [];
  for (let i = 0; i < IMPORT_PROCESSES; i++)
    results.push(await runInChild('module-cost/import.work', measureImports, packages));
  const metrics = [COST_METRICS.importTime, COST_METRICS.modules];
  return Object.fromEntries(metrics.map((metric) => [metric, median(results.map((each) => each[metric] ?? NaN))]));
}

/** What an application pays for `LockModule` before it takes any lock. */
export function moduleCost(): Benchmark {
  const applications = new Applications();
  let redisUrl: string;
  const createCase =
    (options: Omit<RouteOptions, 'redisUrl'>): Measure =>
    async ({ ms }) => {
      const start = () =>
        startChild('module-cost/route.work', serveEmptyRoute, { ...options, redisUrl }, ROUTE_PROCESS);
      const cpu = { [COST_METRICS.cpu]: await applications.measureCpu(JSON.stringify(options), start, ms) };
      // An interceptor does not change the imports.
      return options.hasInterceptor ? cpu : { ...cpu, ...(await measureMedianImports(options.hasModule)) };
    };
  return {
    name: 'Redis, a NestJS application that takes no lock, with and without LockModule',
    settings:
      `an empty route on Express, with ${String(CONNECTIONS)} connections; warm-up: ${String(WARM_UP_REQUESTS)} requests; ` +
      'the interceptor is global, and only calls the handler; ' +
      `the imports are the median of ${String(IMPORT_PROCESSES)} new processes, and include those of NestJS`,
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
    cases: {
      [PLAIN.baseline]: createCase({ hasModule: false, hasInterceptor: false }),
      [PLAIN.subject]: createCase({ hasModule: true, hasInterceptor: false }),
      [INTERCEPTED.baseline]: createCase({ hasModule: false, hasInterceptor: true }),
      [INTERCEPTED.subject]: createCase({ hasModule: true, hasInterceptor: true }),
    },
  };
}
