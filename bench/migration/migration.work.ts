import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { monotonicMs, untilMonotonic } from '../support/monotonic.js';
import { waitForStart } from '../support/start-barrier.js';
import { openLocker, type TryLock } from './locks.js';
import { type Recipe, type RecipeName, RECIPES, type Urls } from './recipes.js';

interface InstanceOptions {
  readonly recipe: RecipeName;
  readonly urls: Urls;
  readonly keyPrefix: string;
  /** Whether this instance still runs the old library halfway through the rollout. */
  readonly isOld: boolean;
  /** When its callers arrive, in ms after the start. */
  readonly arrivals: readonly number[];
  readonly workMs: number;
}

/** The work of a caller that got the lock, in monotonic ms. */
export interface Hold {
  readonly start: number;
  readonly end: number;
}

/** Sends the same callers to every stage of a migration at once, each stage with its own key. */
export async function runInstance(options: InstanceOptions): Promise<Record<string, Hold[]>> {
  const { keyPrefix, arrivals, workMs } = options;
  const stages = Object.entries(await openStages(RECIPES[options.recipe], options));
  await Promise.all(stages.map(([, tryLock]) => warmUp(tryLock)));
  const startAt = await waitForStart();

  const results = stages.map(async ([stage, tryLock], index) => {
    const holds: Hold[] = [];
    const work = async (): Promise<void> => {
      const start = monotonicMs();
      await pause(workMs);
      holds.push({ start, end: monotonicMs() });
    };
    const call = async (arrival: number): Promise<void> => {
      await untilMonotonic(startAt + arrival);
      await tryLock(`${keyPrefix}:${String(index)}`, work);
    };
    await Promise.all(arrivals.map(call));
    return [stage, holds] as const;
  });
  return Object.fromEntries(await Promise.all(results));
}

/** Opens the connections, and runs the code of a holder and of a waiter. */
async function warmUp(tryLock: TryLock): Promise<void> {
  const key = randomUUID();
  const call = (): Promise<void> => tryLock(key, () => pause(50));
  await Promise.all([call(), call()]);
}

async function openStages(recipe: Recipe, { urls, isOld }: InstanceOptions): Promise<Record<string, TryLock>> {
  const { openOld, waitMs, prefix, isQuorum, permits } = recipe;
  const servers = urls.map((url) => ({ url }));

  const openNew = (wait: number, transition?: Recipe['transition']): TryLock => {
    const backend = isQuorum ? redisQuorum(servers, { prefix }) : redis({ url: urls[0], prefix, ...transition });
    return openLocker(backend, { wait, permits });
  };
  const openStep1 = async (wait: number): Promise<TryLock> => {
    const tryNew = openNew(wait, recipe.transition);
    if (permits === undefined) return tryNew;
    // The libraries do not share permits, so step 1 takes both.
    const tryOld = await openOld(urls);
    return (key, work) => tryOld(key, () => tryNew(key, work));
  };

  return {
    'old library': await openOld(urls),
    'step 1': await openStep1(waitMs),
    'step 1, 2 × wait': await openStep1(2 * waitMs),
    'half old, 2 × wait': await (isOld ? openOld(urls) : openStep1(2 * waitMs)),
    'step 2': openNew(waitMs),
  };
}
