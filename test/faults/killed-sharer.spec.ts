import { setTimeout as pause } from 'node:timers/promises';
import { SHARED_STORE_NAMES, SHARED_STORES, type SharedStore } from '../integration/backends/shared.stores.js';
import { Contender } from '../support/processes/contender.js';
import { assertInTime, retryOnStall } from '../support/timing/retry-on-stall.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';

const LEASE_MS = 600;
const WAIT_MS = 20_000;
const READS = { mode: 'shared', lease: LEASE_MS, wait: WAIT_MS } as const;
const PERMIT = { permits: 2, lease: LEASE_MS, wait: WAIT_MS } as const;

describe.each(SHARED_STORE_NAMES)('%s: kill -9 of one who shares a key', (name) => {
  let store: SharedStore;
  let [dead, alive, waiter]: Contender[] = [];

  beforeEach(async () => {
    store = await SHARED_STORES[name]();
    [dead, alive, waiter] = await Promise.all([1, 2, 3].map(() => Contender.start(store.url)));
  }, 120_000);
  afterEach(async () => {
    for (const contender of [dead, alive, waiter]) await contender?.kill();
    await store.stop();
  });

  it('a writer waits for those who live, and no longer for the dead than their lease lasts', async () => {
    await alive!.acquire('catalog', READS);
    await dead!.acquire('catalog', READS);
    const writes = waiter!.acquire('catalog', { lease: 5_000, wait: WAIT_MS });
    await dead!.kill();
    const early = await Promise.race([writes, pause(3 * LEASE_MS)]);
    expect(early).toBeUndefined();
    const since = performance.now();
    const { delayMs } = await withSchedulerDelay(async () => {
      await alive!.release();
      await writes;
    });
    expect(performance.now() - since).toBeLessThan(LEASE_MS + 3 * delayMs);
  });

  it('its permit is the next one’s when its lease has ended, and not before', async () => {
    await retryOnStall(async (resetStall) => {
      const victim = await Contender.start(store.url);
      await alive!.acquire('partner', PERMIT);
      await resetStall();
      const since = performance.now();
      await victim.acquire('partner', PERMIT);
      const next = waiter!.acquire('partner', { ...PERMIT, lease: 5_000 });
      await victim.kill();
      const { delayMs } = await withSchedulerDelay(() => next);
      const tookMs = performance.now() - since;
      expect(tookMs).toBeGreaterThanOrEqual(LEASE_MS - 5);
      for (const holder of [alive, waiter]) expect(await holder!.release()).toEqual({ released: true });
      // It may have renewed its lease just before.
      assertInTime('The handoff of the permit', tookMs, 3 * LEASE_MS + 5 * delayMs);
    });
  });
});
