import { Locker } from '../../lib/core/index.js';
import { loadBackend } from '../../lib/backends/backend.loader.js';
import { LEASE_BASED_BACKENDS, type LeaseBasedBackend } from '../support/fixtures/contended-backends.js';

const HOUR = 3_600_000;
const LEASE_MS = 20_000;

/** Runs `work` with this process's wall clock shifted by `offsetMs`. The backend's clock is not affected. */
async function withClockOffset<T>(offsetMs: number, work: () => Promise<T>): Promise<T> {
  const { now } = Date;
  Date.now = () => now() + offsetMs;
  try {
    return await work();
  } finally {
    Date.now = now;
  }
}

describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: client clock skew', (name) => {
  let backend: LeaseBasedBackend;
  let accurate: Locker;
  let skewed: Locker;

  beforeAll(async () => {
    backend = await LEASE_BASED_BACKENDS[name]();
    const createLocker = async (): Promise<Locker> => new Locker(await loadBackend(backend.url), { lease: LEASE_MS });
    [accurate, skewed] = [await createLocker(), await createLocker()];
  }, 120_000);

  afterAll(async () => {
    await Promise.all([accurate.close({ drain: 0 }), skewed.close({ drain: 0 })]);
    await backend.stop();
  });

  it.each([HOUR, -HOUR])('F08: times leases by the backend clock at a skew of %d ms', async (offsetMs) => {
    const key = `by ${offsetMs}`;
    const held = await accurate.acquire(key);
    await withClockOffset(offsetMs, async () => {
      await expect(skewed.acquire(key, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      await held.release();
      const next = await skewed.acquire(key);
      next.assertHeld();
      expect(next.token).toBeGreaterThan(held.token);
    });
    const { endsAt } = await backend.lease(key);
    expect(endsAt).toBeGreaterThan(Date.now());
    expect(endsAt).toBeLessThanOrEqual(Date.now() + LEASE_MS);
    expect(await accurate.tryAcquire(key)).toBeUndefined();
  });
});
