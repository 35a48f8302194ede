/* The whole stack, from `using()` to the adapter, on an imitation store in virtual time. */
import { jest } from '@jest/globals';
import { IS_FULL_RUN, SEED } from '../../support/rounds.js';
import { PLANTED_DEFECTS, PLANTED_JOB_DEFECTS } from './planted-defects.js';
import { type Run, simulate, simulateLateJob } from './simulate.js';

const SEEDS = Array.from({ length: IS_FULL_RUN ? 100 : 2 }, (_, i) => SEED + i);

// Elections and jobs warn about every outage.
beforeEach(() => void jest.spyOn(process, 'emitWarning').mockReturnValue());
afterEach(() => void jest.restoreAllMocks());

it.each(SEEDS)('keeps every guarantee, and recovers from the faults, with LOCKED_SEED=%i', async (seed) => {
  expect((await simulate(seed)).counts.get('locked a key')).toBeGreaterThan(20);
});

/** Returns the names that none of the first ten seeds covers. */
async function findUncovered(run: (seed: number) => Promise<Run>, names: readonly string[]): Promise<string[]> {
  let uncovered = [...names];

  for (let seed = 1; seed <= 10 && uncovered.length > 0; seed++) {
    const { counts } = await run(seed);
    uncovered = uncovered.filter((name) => !counts.has(name));
  }

  return uncovered;
}

it('gives the same history twice for one seed', async () => {
  const [first, second] = [await simulate(3), await simulate(3)];
  expect(second.history).toEqual(first.history);
});

it('covers every feature and fault', async () => {
  const features = ['locked two keys', 'shared a key', 'led', 'ran a tick', 'ran a task', 'revoke: revoked'];
  const faults = ['pause', 'cut', 'crash', 'lost: expired', 'LOCK_BACKEND', 'LOCK_TIMEOUT', 'LOCK_BUSY'];
  expect(await findUncovered(simulate, [...features, ...faults])).toEqual([]);
});

it.each(PLANTED_DEFECTS)('finds the planted defect: $defect', async ({ plant, violation }) => {
  plant();
  const search = async (): Promise<void> => {
    for (let seed = 1; seed <= 20; seed++) await simulate(seed);
  };
  await expect(search()).rejects.toThrow(violation);
});

describe('a job with `maxHold` whose runs hang or end late', () => {
  it.each(SEEDS)(
    'repeats only ticks that lost the lock, and its record never goes back, with LOCKED_SEED=%i',
    async (seed) => {
      expect((await simulateLateJob(seed)).counts.get('job: quick')).toBeGreaterThan(0);
    },
  );

  it('covers every kind of run, and pauses', async () => {
    const runs = ['job: hangs', 'job: late', 'job: throws late', 'job: stops', 'left a run behind', 'revoke: revoked'];
    expect(await findUncovered(simulateLateJob, [...runs, 'paused the job', 'resumed the job'])).toEqual([]);
  });

  it.each(PLANTED_JOB_DEFECTS)('finds the planted defect: $defect', async ({ plant, violation }) => {
    plant();
    const search = async (): Promise<void> => {
      for (let seed = 1; seed <= 20; seed++) await simulateLateJob(seed);
    };
    await expect(search()).rejects.toThrow(violation);
  });
});
