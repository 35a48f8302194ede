import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** F40: the server is killed, as in a power failure, and restarts with its data. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: kill -9 of the server and a restart', (engine) => {
  let fixture: SqlFixture;

  beforeEach(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);

  afterEach(() => fixture.stop());

  it('preserves leases, the order of tokens, and waiters', async () => {
    const [holder, waiter] = [fixture.locker(), fixture.locker()];
    const lease = await holder.acquire('order', { lease: 20_000 });
    const waitingSince = performance.now();
    const waiting = waiter.acquire('order', { lease: 20_000, wait: 20_000 }).then(
      (granted) => ({ granted, error: undefined, at: performance.now() }),
      (error: unknown) => ({ granted: undefined, error, at: performance.now() }),
    );
    await fixture.untilHasWaiter('order');
    await fixture.server.kill();
    expect(await waiter.tryAcquire('other').catch((error: unknown) => error)).toMatchObject({ code: 'LOCK_BACKEND' });
    await fixture.server.restart('kept');
    const restartedAt = performance.now();
    lease.assertHeld();
    expect(await fixture.getToken('order')).toBe(lease.token);
    const releasingAt = performance.now();
    expect(await lease.release()).toEqual({ released: true });
    const { granted, error, at } = await waiting;
    if (granted) {
      expect(at).toBeGreaterThan(releasingAt);
    } else {
      // A waiter may only give up because of the outage, and only after it has retried for the whole operation timeout.
      expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
      expect(at - waitingSince).toBeGreaterThanOrEqual(OPERATION_TIMEOUT_MS);
      expect(at - restartedAt).toBeLessThan(2 * OPERATION_TIMEOUT_MS);
    }
    const next = granted ?? (await waiter.acquire('order'));
    expect(next.token).toBeGreaterThan(lease.token);
    expect(await next.release()).toEqual({ released: true });
  }, 60_000);

  it('loses a lease that expired during the outage, and grants the key again afterwards', async () => {
    const locker = fixture.locker();
    const lease = await locker.acquire('order', { lease: 500 });
    const lost = new Promise((resolve) => lease.signal.addEventListener('abort', resolve, { once: true }));
    await fixture.server.kill();
    await lost;
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
    await fixture.server.restart('kept');
    await pollUntil('the key is granted again', async () => {
      const next = await locker.tryAcquire('order');
      if (next) expect(next.token).toBeGreaterThan(lease.token);
      await next?.release();
      return next !== undefined;
    });
  }, 60_000);
});
