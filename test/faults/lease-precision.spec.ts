import { setTimeout as pause } from 'node:timers/promises';
import { loadBackend } from '../../lib/backends/backend.loader.js';
import { type Hold, isBusy, type LockBackend } from '../../lib/core/contract/backend.js';
import { LEASE_BASED_BACKENDS, type LeaseBasedBackend } from '../support/fixtures/contended-backends.js';
import { createAcquireRequest } from '../support/fixtures/sqlite-lock-file.js';

const SECOND_MS = 1_000;
/** The tolerance for times that are reported in whole ms. */
const ROUNDING_MS = 1;

describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: lease precision', (name) => {
  let fixture: LeaseBasedBackend;
  let backend: LockBackend;

  beforeAll(async () => {
    fixture = await LEASE_BASED_BACKENDS[name]();
    backend = await loadBackend(fixture.url);
    await backend.ping();
  }, 120_000);

  afterAll(async () => {
    await backend.close?.();
    await fixture.stop();
  });

  it.each([
    ['with a fractional number of ms', 3_333.4, 0.1],
    ['under 1 s that starts late in a second', 900.5, 0.9],
    ['under 1 s that starts early in a second', 900.5, 0.05],
  ])('a lease %s lasts as long as requested, and no longer', async (key, leaseMs, fractionOfSecond) => {
    await pause((SECOND_MS * (1 + fractionOfSecond) - (Date.now() % SECOND_MS)) % SECOND_MS);
    const before = Date.now();
    const hold = (await backend.acquire(createAcquireRequest({ key, leaseMs }))) as Hold;
    expect(isBusy(hold)).toBe(false);
    const after = Date.now();
    const { endsAt } = await fixture.lease(key);
    expect(endsAt).toBeGreaterThanOrEqual(before + leaseMs - ROUNDING_MS);
    expect(endsAt).toBeLessThanOrEqual(after + leaseMs + 2 * ROUNDING_MS);
    expect(await hold.renew?.(leaseMs)).toBeGreaterThan(hold.deadline);
  });
});
