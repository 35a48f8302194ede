import { currentTick, StaleTokenError } from 'nestjs-locked/core';
import { commitFenced } from '../application/fenced-database.js';
import { HOUR_MS, hourlyFrom, KEYS, MINUTE_MS, NAMESPACE } from '../scenario.js';
import type { GetRestored, Restored } from '../use-fixture.js';

export function testOnce(getRestored: GetRestored): void {
  it('does not repeat the finished work of once(), but repeats failed work', async () => {
    const { locker } = getRestored();

    await expect(locker.once(KEYS.finishedOnce, () => 'ran')).resolves.toBeUndefined();
    await expect(locker.once(KEYS.failedOnce, () => 'ran')).resolves.toBe('ran');
  });
}

export function testCatalogue(getRestored: GetRestored): void {
  it('lists the jobs of the catalogue', async () => {
    const keys = (await getRestored().locker.jobs()).map(({ key }) => key);

    expect(keys).toEqual(
      expect.arrayContaining([`${NAMESPACE}:${KEYS.finishedJob}`, `${NAMESPACE}:${KEYS.crashedJob}`]),
    );
  });
}

export function testJobs(getRestored: GetRestored): void {
  it('reports the last run and the next tick of a job', async () => {
    const { locker, results } = getRestored();

    await expect(locker.jobStatus(KEYS.finishedJob)).resolves.toMatchObject({
      lastRun: { tick: new Date(results.startedAt), outcome: 'done' },
      running: undefined,
      nextDue: new Date(results.startedAt + HOUR_MS),
    });
  });

  it('does not repeat a finished tick', async () => {
    const restored = getRestored();

    await expect(ring(restored, KEYS.finishedJob, restored.results.startedAt)).resolves.toEqual([]);
  });

  it('repeats the tick of a crashed run as its second attempt', async () => {
    const restored = getRestored();
    const tick = restored.results.startedAt;

    await expect(ring(restored, KEYS.crashedJob, tick)).resolves.toEqual([{ tick, attempt: 2 }]);
  });

  it('refuses a committed tick at the fence, and accepts a later one', async () => {
    const { locker, results, fencesUrl } = getRestored();

    await locker.using(KEYS.finishedJob, async (lease) => {
      const commit = (tick: number) => commitFenced(fencesUrl, lease, { tick: new Date(tick) });

      await expect(commit(results.startedAt)).rejects.toThrow(StaleTokenError);
      await commit(results.startedAt + 1);
    });
  });
}

export function testLateRun(getRestored: GetRestored): void {
  it('does not count a late run as an attempt of a newer tick', async () => {
    const restored = getRestored();
    const tick = restored.results.startedAt + MINUTE_MS;

    await expect(ring(restored, KEYS.lateJob, tick, { maxHold: MINUTE_MS })).resolves.toEqual([{ tick, attempt: 1 }]);
  });
}

/** Fires the timer of a job while `tick` is due, and returns the runs that it causes. */
async function ring({ locker }: Restored, key: string, tick: number, options: { maxHold?: number } = {}) {
  const runs: { tick: number; attempt: number }[] = [];

  await locker.job(key, hourlyFrom(tick), options).ring(async () => {
    // Only the record has the number of the attempt.
    const { text } = await locker.marks!.read(`${NAMESPACE}:${key}`);
    const { run } = JSON.parse(text!) as { run: { attempt: number } };
    runs.push({ tick: currentTick().getTime(), attempt: run.attempt });
  });

  return runs;
}
