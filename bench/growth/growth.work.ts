import type { Metrics } from '../support/benchmark.js';
import { median } from '../support/statistics.js';
import { GROWTH_METRICS } from './names.js';
import { type Servers, Trial, type Use } from './trial.js';
import { USES } from './uses/index.js';

export const SAMPLES = 5;

/** Both sizes then do the same amount of work in a sample. */
const SMALL_TRIALS = 10;
/** Limits the repetitions of a use that mostly waits. */
const SMALL_TRIALS_MS = 1_000;

export async function measureGrowth({ name, servers }: { name: string; servers: Servers }): Promise<Metrics> {
  const use = USES[name];
  if (!use) throw new Error(`There is no use named "${name}".`);

  const takeSample = async () => ({
    small: await measureSmall(use, servers),
    large: await Trial.run(use, 10 * use.size, servers),
  });

  // The first sample is the warm-up.
  await takeSample();
  const samples = [];
  while (samples.length < SAMPLES) samples.push(await takeSample());

  const small = median(samples.map((sample) => sample.small));
  const large = median(samples.map((sample) => sample.large));
  return {
    [GROWTH_METRICS.growth]: large / small,
    [GROWTH_METRICS.size]: use.size,
    [GROWTH_METRICS.small]: small,
    [GROWTH_METRICS.large]: large,
  };
}

/** @returns the mean of several trials */
async function measureSmall(use: Use, servers: Servers): Promise<number> {
  const until = performance.now() + SMALL_TRIALS_MS;
  let totalMs = 0;
  let count = 0;
  do {
    totalMs += await Trial.run(use, use.size, servers);
    count++;
  } while (count < SMALL_TRIALS && performance.now() < until);

  return totalMs / count;
}
