import { setTimeout as pause } from 'node:timers/promises';
import {
  SQL_BACKEND_NAMES,
  SQL_BACKEND_FIXTURES,
  type SqlBackendFixture,
} from '../support/fixtures/sql-backend.fixtures.js';
import { Contender } from '../support/processes/contender.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';

const LEASE_MS = 600;
const WAIT_MS = 20_000;
const READ_LOCK = { mode: 'shared', lease: LEASE_MS, wait: WAIT_MS } as const;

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

  it('makes a writer wait for live readers, and for a dead reader only until its lease expires', async () => {
    await alive!.acquire('catalog', READ_LOCK);
    await dead!.acquire('catalog', READ_LOCK);
    const writeLock = waiter!.acquire('catalog', { lease: 5_000, wait: WAIT_MS });
    await dead!.kill();
    const early = await Promise.race([writeLock, pause(3 * LEASE_MS)]);
    expect(early).toBeUndefined();
    const startedAt = performance.now();
    const { delayMs } = await withSchedulerDelay(async () => {
      await alive!.release();
      await writeLock;
    });
    expect(performance.now() - startedAt).toBeLessThan(LEASE_MS + 3 * delayMs);
  });
});
