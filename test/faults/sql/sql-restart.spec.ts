import { OPERATION_TIMEOUT_MS } from '../../../lib/core/contract/deadline.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { askUntil } from '../../support/timing/ask-until.js';

/** F40: the server dies as in a power cut, and comes back with its data. */
describe.each<Engine>(['postgres', 'mariadb'])('%s: kill -9 of the server and a restart', (engine) => {
  let stage: SqlStage;

  beforeEach(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);

  afterEach(() => stage.stop());

  it('leaves holders their leases, tokens their order, and waiters their turn', async () => {
    const [holder, waiter] = [stage.locker(), stage.locker()];
    const lease = await holder.acquire('order', { lease: 20_000 });
    const waitingSince = performance.now();
    const waiting = waiter.acquire('order', { lease: 20_000, wait: 20_000 }).then(
      (granted) => ({ granted, error: undefined, at: performance.now() }),
      (error: unknown) => ({ granted: undefined, error, at: performance.now() }),
    );
    await stage.untilAwaited('order');
    await stage.server.kill();
    expect(await waiter.tryAcquire('other').catch((error: unknown) => error)).toMatchObject({ code: 'LOCK_BACKEND' });
    await stage.server.restart('kept');
    const restartedAt = performance.now();
    lease.assertHeld();
    expect(await stage.tokenOf('order')).toBe(lease.token);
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

  it('a lease that ended meanwhile is lost, and the store is there for whoever comes', async () => {
    const locker = stage.locker();
    const lease = await locker.acquire('order', { lease: 500 });
    const lost = new Promise((resolve) => lease.signal.addEventListener('abort', resolve, { once: true }));
    await stage.server.kill();
    await lost;
    expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
    await stage.server.restart('kept');
    await askUntil('it grants again', async () => {
      const next = await locker.tryAcquire('order');
      if (next) expect(next.token).toBeGreaterThan(lease.token);
      await next?.release();
      return next !== undefined;
    });
  }, 60_000);
});
