import { setTimeout as pause } from 'node:timers/promises';
import { loadBackend } from '../../lib/backends/backend.loader.js';
import { type Hold, isBusy, type LockBackend } from '../../lib/core/contract/backend.js';
import { LEASING_STORES, type LeasingStore } from '../support/stages/contended.store.js';
import { request } from '../support/stages/sqlite.lock-file.js';

const SECOND_MS = 1_000;
/** Of what is told in whole ms. */
const ROUNDING_MS = 1;

describe.each(['sqlite', 'redis', 'postgres', 'mariadb'] as const)('%s: how exact a lease is', (name) => {
  let store: LeasingStore;
  let backend: LockBackend;

  beforeAll(async () => {
    store = await LEASING_STORES[name]();
    backend = await loadBackend(store.url);
    await backend.ping();
  }, 120_000);

  afterAll(async () => {
    await backend.close?.();
    await store.stop();
  });

  it.each([
    ['of a fraction of a ms', 3_333.4, 0.1],
    ['of less than a second, just before one ends', 900.5, 0.9],
    ['of less than a second, just after one began', 900.5, 0.05],
  ])('R19: a lease %s lasts as long as it was asked for, and no longer', async (what, leaseMs, moment) => {
    await pause((SECOND_MS * (1 + moment) - (Date.now() % SECOND_MS)) % SECOND_MS);
    const before = Date.now();
    const hold = (await backend.acquire(request({ key: what, leaseMs }))) as Hold;
    expect(isBusy(hold)).toBe(false);
    const after = Date.now();
    const { endsAt } = await store.lease(what);
    expect(endsAt).toBeGreaterThanOrEqual(before + leaseMs - ROUNDING_MS);
    expect(endsAt).toBeLessThanOrEqual(after + leaseMs + 2 * ROUNDING_MS);
    expect(await hold.renew?.(leaseMs)).toBeGreaterThan(hold.deadline);
  });
});
