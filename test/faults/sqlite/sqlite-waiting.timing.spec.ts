import { setTimeout as sleep } from 'node:timers/promises';
import { Contender } from '../../support/processes/contender.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: waking waiters', (engine) => {
  const ROUNDS = 200;
  let file: LockFile;

  beforeEach(async () => {
    file = await LockFile.create({ engine });
  });

  afterEach(() => file.remove());

  it(`wakes a waiter in another process whenever the release happens, ${ROUNDS} times`, async () => {
    const [holder, waiter] = await Promise.all([Contender.start(file.url), Contender.start(file.url)]);
    const waitsWithoutDelay: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const { result: waitedMs, delayMs } = await withSchedulerDelay(async () => {
        await holder.acquire('order', { lease: 60_000, wait: 5_000 });
        const waiting = waiter.acquire('order', { lease: 60_000, wait: 5_000 });
        // Varies the release: before the waiter's attempt, between the attempt and its wait marker, or after both.
        await sleep((round % 8) / 2);
        await holder.release();
        const releasedAt = performance.now();
        await waiting;
        return performance.now() - releasedAt;
      });
      waitsWithoutDelay.push(waitedMs - delayMs);
      await waiter.release();
    }
    await Promise.all([holder.kill(), waiter.kill()]);
    // Without a notification, a waiter polls after about a second, and never before 750 ms.
    expect(Math.max(...waitsWithoutDelay)).toBeLessThan(500);
  }, 60_000);
});
