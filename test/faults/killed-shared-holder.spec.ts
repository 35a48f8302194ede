import {
  SQL_BACKEND_NAMES,
  SQL_BACKEND_FIXTURES,
  type SqlBackendFixture,
} from '../support/fixtures/sql-backend.fixtures.js';
import { Contender } from '../support/processes/contender.js';
import { now, periodSince } from '../support/timing/period.js';
import { assertInTime, retryOnStall } from '../support/timing/retry-on-stall.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';

const LEASE_MS = 600;
const WAIT_MS = 20_000;
const PERMIT = { permits: 2, lease: LEASE_MS, wait: WAIT_MS } as const;

describe.each(SQL_BACKEND_NAMES)('%s: kill -9 of a shared holder', (name) => {
  let backend: SqlBackendFixture;
  let [dead, alive, waiter]: Contender[] = [];

  beforeEach(async () => {
    backend = await SQL_BACKEND_FIXTURES[name]();
    [dead, alive, waiter] = await Promise.all([1, 2, 3].map(() => Contender.start(backend.url)));
  }, 120_000);
  afterEach(async () => {
    for (const contender of [dead, alive, waiter]) await contender?.kill();
    await backend.stop();
  });

  it('grants the permit of a dead holder to the next waiter when its lease expires, and not before', async () => {
    await retryOnStall(async () => {
      const victim = await Contender.start(backend.url);
      await alive!.acquire('partner', PERMIT);
      const startedAt = now();
      await victim.acquire('partner', PERMIT);
      const next = waiter!.acquire('partner', { ...PERMIT, lease: 5_000 });
      await victim.kill();
      const { delayMs } = await withSchedulerDelay(() => next);
      const handoff = periodSince(startedAt);
      expect(handoff.until - handoff.from).toBeGreaterThanOrEqual(LEASE_MS - 5);
      for (const holder of [alive, waiter]) expect(await holder!.release()).toEqual({ released: true });
      // The holder may have renewed its lease just before it was killed.
      assertInTime('The handoff of the permit', handoff, 3 * LEASE_MS + 5 * delayMs);
    });
  });
});
