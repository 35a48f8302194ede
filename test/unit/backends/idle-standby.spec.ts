/* Counts the requests of a process that waits for a leader's key. The stores are imitations, and time is virtual. */
import { compareAndSwapBackend, type CompareAndSwapOptions } from '../../../lib/backends/compare-and-swap/index.js';
import { SqlBackend } from '../../../lib/backends/sql/sql.backend.js';
import { createGrant, type Dialect, type LockTable } from '../../../lib/backends/sql/table/lock-table.js';
import { Locker } from '../../../lib/core/index.js';
import { diagnoseMysql } from '../../../lib/sql-common/mysql.diagnosis.js';
import { ImitationStore } from '../../support/imitation-store.js';
import { advance, settle, useVirtualTime } from './compare-and-swap/fixtures.js';

useVirtualTime();

interface HeldKey {
  readonly standby: Locker;
  countRequests(): number;
  release(): unknown;
}

/** A table without notifications, as on MariaDB, whose only key is held until `release`. */
async function holdOnSql(waitersAhead = 0): Promise<HeldKey> {
  const row = { last: 1n, remainingMs: 7_000, wantedMs: 0, waitersAhead };
  let requests = 0;
  let isHeld = true;
  const purge = async (): Promise<undefined> => undefined;
  const table = {
    acquire: async () => (requests++, isHeld ? row : createGrant(2n, performance.now(), 1, 10_000)),
    waitExclusive: async () => (requests++, isHeld ? row : undefined),
    release: async () => ({ hasWaiters: false }),
    listen: () => ({ isListening: false, close: () => undefined }),
    close: async () => undefined,
    purge,
    marks: { purge },
  } as unknown as LockTable;
  const dialect: Dialect = { name: 'mysql', hasQueue: true, diagnose: diagnoseMysql, open: async () => table };
  const standby = new Locker(new SqlBackend(dialect), { heartbeat: false });
  return { standby, countRequests: () => requests, release: () => (isHeld = false) };
}

async function holdOnCompareAndSwap(options?: CompareAndSwapOptions): Promise<HeldKey> {
  const store = new ImitationStore();
  const holder = new Locker(compareAndSwapBackend(store.createAdapter()), { heartbeat: false });
  const lease = await settle(holder.acquire('leader', { lease: '1h' }));
  const standby = new Locker(compareAndSwapBackend(store.createAdapter(), options), { heartbeat: false });
  return { standby, countRequests: () => store.calls.length, release: () => settle(lease.release()) };
}

describe('a process that has waited for a minute', () => {
  it.each([
    ['first in an SQL queue', () => holdOnSql(), 2, 3, 630],
    ['further back in an SQL queue', () => holdOnSql(3), 1, 2, 1_255],
    ['on a compare-and-swap store', () => holdOnCompareAndSwap(), 1.5, 3, 630],
    ['with `maxPollInterval`', () => holdOnCompareAndSwap({ maxPollInterval: 100 }), 9, 12, 130],
  ])('%s polls at a bounded rate, and takes over promptly', async (_, hold, minRate, maxRate, takeoverMs) => {
    const key = await hold();
    const waiting = key.standby.acquire('leader', { wait: '1h' });
    await advance(60_000);
    const before = key.countRequests();
    await advance(60_000);
    const requestsPerSecond = (key.countRequests() - before) / 60;
    expect(requestsPerSecond).toBeGreaterThan(minRate);
    expect(requestsPerSecond).toBeLessThan(maxRate);
    await key.release();
    await settle(waiting, takeoverMs);
    await settle(key.standby.close({ drain: 0 }));
  });
});
