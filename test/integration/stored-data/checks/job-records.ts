import { currentTick, StaleTokenError } from 'nestjs-locked/core';
import { commitFenced } from '../application/fenced-database.js';
import { overwriteMark } from '../application/overwrite-mark.js';
import { HOUR_MS, hourlyFrom, KEYS, MINUTE_MS, NAMESPACE, PAUSE_REASON } from '../scenario.js';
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

export function testLateEnd(getRestored: GetRestored): void {
  it('calls a job late whose last run has ended after maxHold', async () => {
    const [job] = await getRestored().locker.jobs({ prefix: KEYS.lateEndedJob });

    expect(job?.states).toMatchObject([{ code: 'late' }]);
  });
}

export function testJobFacts(getRestored: GetRestored): void {
  it('reports the last success, the last error and the process of a job', async () => {
    const { lastRun, lastSuccess, lastError } = await getRestored().locker.jobStatus(KEYS.pausedJob);

    expect(lastRun).toMatchObject({ outcome: 'failed', instance: expect.stringMatching(/^[\da-f]{8}$/) });
    expect(lastError).toEqual({ name: 'RangeError', code: 'E_LEDGER', at: lastRun!.endedAt });
    expect(Number(lastRun!.endedAt) - Number(lastSuccess)).toBeLessThan(MINUTE_MS);
  });

  it('keeps a job paused', async () => {
    const restored = getRestored();

    await expect(ring(restored, KEYS.pausedJob, restored.results.startedAt + MINUTE_MS)).resolves.toEqual([]);
    expect((await restored.locker.jobStatus(KEYS.pausedJob)).paused?.reason).toBe(PAUSE_REASON);
  });
}

export function testJobRecovery(getRestored: GetRestored): void {
  it('skips the ticks up to a resumption with skip, and runs a later one', async () => {
    await expectSkippedUntilRecording(getRestored(), KEYS.skippedJob);
  });

  it('ends a lost pause at the resumption that found no pause, and skips its ticks', async () => {
    const restored = getRestored();
    const { locker, results } = restored;
    const key = KEYS.idlyResumedJob;
    const pause = { since: results.startedAt, reason: PAUSE_REASON };

    // This process learns of a pause from before the resumption. The backend then has the recorded facts again.
    const recorded = await overwriteMark(locker, `${key}#job-facts`, JSON.stringify({ v: 1, pause }));
    locker.job(key, hourlyFrom(results.startedAt));
    await expect(locker.pauseJob(key, { reason: PAUSE_REASON })).resolves.toBe(false);
    await overwriteMark(locker, `${key}#job-facts`, recorded);

    await expectSkippedUntilRecording(restored, key);
  });

  it('reports when the history of a job was lost', async () => {
    const { locker, results } = getRestored();

    await expect(locker.jobStatus(KEYS.lostJob)).resolves.toMatchObject({
      lastRun: undefined,
      historyLostAt: new Date(results.historyLostAt!),
    });
  });

  it('continues the revision of the jobs, with the same hash for the same job', async () => {
    const { locker } = getRestored();
    const readRevision = async () => (await locker.marks!.read('nestjs-locked#jobs.revision')).text;
    const revision = await readRevision();
    // This job was the first that the release paused.
    const [, hashOfPausedJob] = revision!.split(' ');

    await locker.pauseJob(KEYS.pausedJob, { reason: PAUSE_REASON });

    await expect(readRevision()).resolves.toBe(`${revision} ${hashOfPausedJob}`);
  });
}

/** A recording takes less than a minute, so the job was resumed between these two ticks. */
async function expectSkippedUntilRecording(restored: Restored, key: string): Promise<void> {
  const skippedTick = restored.results.startedAt;
  const laterTick = skippedTick + MINUTE_MS;

  await expect(ring(restored, key, skippedTick)).resolves.toEqual([]);
  await expect(ring(restored, key, laterTick)).resolves.toEqual([{ tick: laterTick, attempt: 1 }]);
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
