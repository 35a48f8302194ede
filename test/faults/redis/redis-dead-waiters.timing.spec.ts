import { pollUntil } from '../../support/timing/poll-until.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { oneInQuickRun } from '../../support/rounds.js';

/**
 * The lease is long enough for a busy machine to keep 1,000 waiters alive. An entry that expired early would falsify
 * the count.
 */
const OPTIONS = { lease: 3_000, wait: 60_000 };
const PROCESSES = 4;
const PER_PROCESS = 250;

/** Processes with hundreds of waiters each are killed, and leave their queue entries behind. */
describe('F60: redis: kill -9 of 1,000 waiters', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  /**
   * Holds the keys while several processes queue for them, followed by one survivor. Then kills those processes and
   * releases the keys. One extra key has no surviving waiter.
   *
   * @returns the ms from the release until the survivor's last grant
   */
  async function killWaitersAndRelease(keys: readonly string[], callers: number): Promise<number> {
    const holder = fixture.locker();
    const survivor = fixture.locker();
    const allKeys = [...keys, 'deserted'];
    const held = await Promise.all(allKeys.map((key) => holder.acquire(key, OPTIONS)));
    const victims = await Promise.all(Array.from({ length: PROCESSES }, () => fixture.contender()));
    await Promise.all(victims.map((process) => process.startIndependentWaiters(allKeys, callers, OPTIONS)));
    await untilAllQueued(allKeys, PROCESSES * callers);
    await Promise.all(allKeys.map((key) => fixture.untilWaitersSubscribed(key)));
    const survived = Promise.all(keys.map((key) => survivor.using(key, OPTIONS, () => performance.now())));
    await untilAllQueued(keys, PROCESSES * callers + 1);
    await Promise.all(victims.map((process) => process.kill()));
    await pollUntil(
      'only the holder and the survivor are subscribed',
      async () => (await fixture.countSubscribers()) === 2,
    );
    const releasedAt = performance.now();
    await Promise.all(held.map((lease) => lease.release()));
    return Math.max(...(await survived)) - releasedAt;
  }

  function untilAllQueued(keys: readonly string[], length: number): Promise<void> {
    return pollUntil(`${length} waiters are queued for each key`, async () => {
      const lengths = await Promise.all(keys.map((key) => fixture.queueLength(key)));
      return lengths.every((queued) => queued === length);
    });
  }

  it.each(
    oneInQuickRun(1, [
      { where: 'on one key', keys: 1, callers: PER_PROCESS },
      { where: 'on 250 keys', keys: PER_PROCESS, callers: 1 },
    ]),
  )(
    '$where: serves the surviving waiters immediately, and leaves nothing behind',
    async ({ keys, callers }) => {
      const names = Array.from({ length: keys }, (_, n) => `order:${n}`);
      const { result: waitedMs, delayMs } = await withSchedulerDelay(() => killWaitersAndRelease(names, callers));
      // Waiting for the dead waiters' entries to expire would take at least two seconds.
      expect(waitedMs).toBeLessThan(1_000 + 10 * delayMs);
      // The entries of the dead waiters expire without any cleanup.
      await pollUntil('no keys are left', async () => (await fixture.leftoverKeys()).length === 0, 2 * OPTIONS.lease);
      expect(await fixture.admin.keys('nestjs-locked:floor*')).toHaveLength(keys + 1);
    },
    60_000,
  );
});
