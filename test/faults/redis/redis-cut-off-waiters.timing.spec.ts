import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const CUT_OFF_WAITERS = 2;
/** A waiter counts as alive for the length of the lease that it requested. */
const OPTIONS = { lease: 1_000, wait: 20_000 };

describe('redis: waiters are cut off from the server', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  it('serves the waiter behind them within one waiter TTL', async () => {
    const holder = await fixture.locker().acquire('order', { ...OPTIONS, lease: 60_000 });
    const proxy = await fixture.proxy();
    for (let i = 0; i < CUT_OFF_WAITERS; i++) {
      const cutOff = fixture.locker(proxy.url).acquire('order', OPTIONS);
      cutOff.catch(() => undefined);
    }
    await fixture.untilQueued('order', CUT_OFF_WAITERS);
    const waiting = fixture.locker().acquire('order', OPTIONS);
    await fixture.untilQueued('order', CUT_OFF_WAITERS + 1);
    proxy.blackhole('both');
    const { result: waitedMs, delayMs } = await withSchedulerDelay(async () => {
      const releasedAt = performance.now();
      await holder.release();
      const next = await waiting;
      next.assertHeld();
      return performance.now() - releasedAt;
    });
    await proxy.heal();
    expect(waitedMs).toBeLessThan(OPTIONS.lease + 50 + 10 * delayMs);
  });
});
