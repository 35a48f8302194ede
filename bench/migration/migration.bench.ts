import { randomUUID } from 'node:crypto';
import { withRedis } from '../redis/with-redis.js';
import type { Benchmark, Metrics } from '../support/benchmark.js';
import { runInChild } from '../support/child.js';
import { StartBarrier } from '../support/start-barrier.js';
import { type Hold, runInstance } from './migration.work.js';
import { type Recipe, type RecipeName, RECIPES, type Urls } from './recipes.js';

const PROCESSES = 4;

interface Load {
  readonly callers: number;
  /** The callers arrive at random times within this period. */
  readonly periodMs: number;
  readonly workMs: number;
}

/** Counts the callers of a busy key that succeed with another library, and with our recipe that replaces it. */
export function redisMigration(load: Load): Benchmark {
  const names = Object.keys(RECIPES) as RecipeName[];
  let urls: Urls;

  return {
    name: `Migration recipes: callers that succeed, of ${String(load.callers)} in ${String(load.periodMs)} ms`,
    settings:
      `${String(PROCESSES)} processes; the work sleeps for ${String(load.workMs)} ms per permit; ` +
      'compare the columns, which run at the same time on separate keys; checks the number of holders',
    hasIndependentCases: true,
    around: (runRounds) =>
      withThreeServers((started) => {
        urls = started;
        return runRounds();
      }),
    cases: Object.fromEntries(names.map((name) => [name, () => measureRecipe(name, urls, load)])),
  };
}

function withThreeServers(work: (urls: Urls) => Promise<void>): Promise<void> {
  return withRedis((a) => withRedis((b) => withRedis((c) => work([a.url, b.url, c.url]))));
}

async function measureRecipe(recipe: RecipeName, urls: Urls, { callers, periodMs, workMs }: Load): Promise<Metrics> {
  const { permits = 1 }: Recipe = RECIPES[recipe];
  const barrier = new StartBarrier(PROCESSES);
  const keyPrefix = randomUUID();
  const instances = await Promise.all(
    Array.from({ length: PROCESSES }, (_, index) => {
      const arrivals = Array.from({ length: callers / PROCESSES }, () => Math.random() * periodMs);
      const options = { recipe, urls, keyPrefix, isOld: index < PROCESSES / 2, arrivals, workMs: workMs * permits };
      return runInChild('migration/migration.work', runInstance, options, barrier);
    }),
  );

  const metrics: Record<string, number> = {};
  for (const stage of Object.keys(instances[0] ?? {})) {
    const holds = instances.flatMap((instance) => instance[stage] ?? []);
    if (holds.some(({ start }) => countHolders(holds, start) > permits))
      throw new Error(`The key had too many holders with "${recipe}", at "${stage}".`);
    metrics[stage] = holds.length;
  }
  return metrics;
}

function countHolders(holds: readonly Hold[], time: number): number {
  return holds.filter(({ start, end }) => start <= time && time < end).length;
}
