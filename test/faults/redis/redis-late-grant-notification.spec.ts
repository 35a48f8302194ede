import { Redis, type RedisOptions } from 'ioredis';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const OPTIONS = { lease: 10_000, wait: 20_000, handOver: false } as const;

/** A client whose subscriber connection uses a different address from its command connection. */
class SplitClient extends Redis {
  subscriberUrl = '';

  override duplicate(override?: Partial<RedisOptions>): Redis {
    return super.duplicate({ ...override, port: Number(new URL(this.subscriberUrl).port) });
  }
}

/** If a grant is released before its notification arrives, the notification must not revive the grant. */
describe('redis: a grant notification arrives late', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  it('ignores the notification if its waiter gave up and the same process has queued again', async () => {
    const proxy = await fixture.proxy();
    const client = new SplitClient(fixture.server.url);
    client.subscriberUrl = proxy.url;
    const [holder, late, next] = [fixture.locker(), fixture.locker({ client }), fixture.locker()];
    const held = await holder.acquire('order', OPTIONS);
    const controller = new AbortController();
    const first = late.acquire('order', { ...OPTIONS, signal: controller.signal });
    await fixture.untilQueued('order', 1);
    const nextWaiting = next.acquire('order', OPTIONS);
    await fixture.untilQueued('order', 2);
    await fixture.untilWaitersSubscribed('order');

    proxy.blackhole('toClient');
    await held.release();
    const staleToken = await fixture.getToken('order');
    expect(staleToken).toBeGreaterThan(held.token);
    controller.abort();
    // The queue entry has not been removed yet, so this call uses the same local queue and the same owner in Redis.
    const again = late.acquire('order', OPTIONS);
    await expect(first).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    const nextLease = await nextWaiting;
    await fixture.untilQueued('order', 1);
    // The stale notification arrives before the notification of this release.
    await proxy.heal();
    await nextLease.release();
    const served = await again;

    expect(served.token).toBeGreaterThan(nextLease.token);
    served.assertHeld();
    expect(await fixture.getToken('order')).toBe(served.token);
    await served.release();
    client.disconnect();
  });
});
