import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { RedisStage } from '../../support/stages/redis.stage.js';

const DEAD = 2;
/** Whoever waits is taken for alive for as long as the lease that it wants. */
const OPTIONS = { lease: 1_000, wait: 20_000 };

describe('redis: who waits is cut off from the server', () => {
  let stage: RedisStage;

  beforeEach(async () => {
    stage = await RedisStage.start();
  }, 120_000);

  afterEach(() => stage.stop());

  it('R09: whoever stands behind them all is served within one waiter lease', async () => {
    const holder = await stage.locker().acquire('order', { ...OPTIONS, lease: 60_000 });
    const proxy = await stage.proxy();
    for (let i = 0; i < DEAD; i++) {
      const cutOff = stage.locker(proxy.url).acquire('order', OPTIONS);
      cutOff.catch(() => undefined);
    }
    await stage.untilQueued('order', DEAD);
    const waiting = stage.locker().acquire('order', OPTIONS);
    await stage.untilQueued('order', DEAD + 1);
    proxy.blackhole('both');
    const { result: waitedMs, delayMs } = await withSchedulerDelay(async () => {
      const freedAt = performance.now();
      await holder.release();
      const next = await waiting;
      next.assertHeld();
      return performance.now() - freedAt;
    });
    await proxy.heal();
    expect(waitedMs).toBeLessThan(OPTIONS.lease + 50 + 10 * delayMs);
  });
});
