import { Locker } from '../../lib/core/index.js';
import { loadBackend } from '../../lib/backends/backend.loader.js';
import { LEASING_STORES, type LeasingStore } from '../support/stages/contended.store.js';

const HOUR = 3_600_000;
const LEASE_MS = 20_000;

/** The clock of this process is wrong by so much, and that of the store is not. */
async function withClock<T>(offMs: number, work: () => Promise<T>): Promise<T> {
  const { now } = Date;
  Date.now = () => now() + offMs;
  try {
    return await work();
  } finally {
    Date.now = now;
  }
}

describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: the clock of a client is wrong', (name) => {
  let store: LeasingStore;
  let right: Locker;
  let wrong: Locker;

  beforeAll(async () => {
    store = await LEASING_STORES[name]();
    const start = async (): Promise<Locker> => new Locker(await loadBackend(store.url), { lease: LEASE_MS });
    [right, wrong] = [await start(), await start()];
  }, 120_000);

  afterAll(async () => {
    await Promise.all([right.close({ drain: 0 }), wrong.close({ drain: 0 })]);
    await store.stop();
  });

  it.each([HOUR, -HOUR])('R17, F08: by %d ms: leases begin and end by the clock of the store', async (offMs) => {
    const key = `by ${offMs}`;
    const held = await right.acquire(key);
    await withClock(offMs, async () => {
      await expect(wrong.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      await held.release();
      const next = await wrong.acquire(key);
      next.assertHeld();
      expect(next.token).toBeGreaterThan(held.token);
    });
    const { endsAt } = await store.lease(key);
    expect(endsAt).toBeGreaterThan(Date.now());
    expect(endsAt).toBeLessThanOrEqual(Date.now() + LEASE_MS);
    expect(await right.tryAcquire(key)).toBeUndefined();
  });
});
