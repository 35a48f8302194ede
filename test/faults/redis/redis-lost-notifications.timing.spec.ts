import type { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import type { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const LEASE_MS = 1_500;
/** A waiter polls every third of its lease, even if it receives notifications. */
const POLL_MS = LEASE_MS / 3;
const WAITERS = 4;
const OPTIONS = { lease: LEASE_MS, wait: 20_000 };

/** A lost notification delays a waiter, but never costs it the grant. */
describe('F28: redis: lost notifications', () => {
  let fixture: RedisFixture;
  let proxy: TcpProxy;
  let lockers: Locker[];
  let holder: Locker;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
    proxy = await fixture.proxy();
    holder = fixture.locker();
    lockers = Array.from({ length: WAITERS }, () => fixture.locker(proxy.url));
  }, 120_000);

  afterEach(() => fixture.stop());

  /**
   * Holds the key until all waiters are queued, then releases it. Returns the ms from each release to the next grant.
   */
  async function serveAll(beforeRelease?: () => Promise<unknown>): Promise<number[]> {
    const waits: number[] = [];
    const lease = await holder.acquire('order', OPTIONS);
    let releasedAt = 0;
    const served = Promise.all(
      lockers.map(async (locker) => {
        const lease = await locker.acquire('order', OPTIONS);
        waits.push(performance.now() - releasedAt);
        await beforeRelease?.();
        releasedAt = performance.now();
        await lease.release();
      }),
    );
    await fixture.untilQueued('order', WAITERS);
    await beforeRelease?.();
    releasedAt = performance.now();
    await lease.release();
    await served;
    return waits;
  }

  it('serves every waiter within its poll interval if all notifications are lost', async () => {
    let dropped = 0;
    let subscribed: Promise<void> | undefined;
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' || !chunk.includes('\r\nmessage\r\n')) return chunk;
      dropped++;
      return undefined;
    });
    const { result: waits, delayMs } = await withSchedulerDelay(() =>
      serveAll(() => (subscribed ??= fixture.untilWaitersSubscribed('order'))),
    );
    expect(dropped).toBeGreaterThanOrEqual(WAITERS);
    expect(waits).toHaveLength(WAITERS);
    expect(Math.max(...waits)).toBeLessThan(POLL_MS + 25 + 5 * delayMs);
  });

  it('serves every waiter within its poll interval if subscriptions are killed repeatedly', async () => {
    let kills = 0;
    const kill = async (): Promise<void> => {
      kills += Number(await fixture.admin.client('KILL', 'TYPE', 'PUBSUB'));
    };
    const killTimer = setInterval(() => void kill(), 20);
    const untilNextKill = (): Promise<void> => {
      const before = kills;
      return pollUntil('another subscription was killed', () => Promise.resolve(kills > before));
    };
    try {
      const { result: waits, delayMs } = await withSchedulerDelay(() => serveAll(untilNextKill));
      expect(waits).toHaveLength(WAITERS);
      expect(Math.max(...waits)).toBeLessThan(POLL_MS + 25 + 5 * delayMs);
      expect(kills).toBeGreaterThan(WAITERS);
    } finally {
      clearInterval(killTimer);
    }
  });

  it('polls immediately after resubscribing if the subscription is killed between enqueue and release', async () => {
    const { result: waits, delayMs } = await withSchedulerDelay(() =>
      serveAll(() => fixture.admin.client('KILL', 'TYPE', 'PUBSUB')),
    );
    expect(waits).toHaveLength(WAITERS);
    // Allows for the driver's first reconnect delay. No regular poll is due this early.
    expect(Math.max(...waits)).toBeLessThan(50 + 50 + 10 * delayMs);
  });
});
