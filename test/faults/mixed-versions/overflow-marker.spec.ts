// More processes wait for a key on MariaDB than its queue holds. Each Locker has its own connections, and stands for a
// process of the last release or of the present package.
import { jest } from '@jest/globals';
import type { Lease, Locker } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { loadPresent, useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

/** The number of waiters that fit into a row. */
const CAPACITY = 4;
const OPTIONS = { lease: '60s', wait: '60s', handOver: false } as const;

describe('the overflow marker in a mixed fleet', () => {
  const loaders = { released: useReleaseLoader(), present: loadPresent };
  const lockers: Locker[] = [];
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);
  afterEach(() => Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 }))));
  afterAll(() => fixture.stop());

  async function connect(version: Version): Promise<Locker> {
    const [core, { mysql }] = [await loaders[version]('core'), await loaders[version]('backends/sql/mysql')];
    const locker = new core.Locker(mysql({ url: fixture.server.url }));
    lockers.push(locker);
    await locker.ping();
    return locker;
  }

  /** Starts a waiter, and resolves when the backend has refused it. */
  async function startWaiter(version: Version, key: string): Promise<{ readonly granted: Promise<Lease> }> {
    const locker = await connect(version);
    const freed = jest.spyOn(locker.backend, 'freed');
    const granted = locker.acquire(key, OPTIONS);
    // If the test fails before it awaits this grant, the rejection must not affect other tests.
    granted.catch(() => undefined);
    await pollUntil('the waiter has been refused', async () => freed.mock.calls.length > 0);
    return { granted };
  }

  const untilMarked = (key: string, before = Infinity): Promise<void> =>
    pollUntil('the oldest waiter outside the queue has written the marker', async () => {
      const arrival = -Number((await fixture.row(key))['wanted_until']);
      return arrival > 0 && arrival < before;
    });

  /** Releases each lease once the queue has been refilled, and checks that the next of `waiters` gets the key. */
  async function expectOrder(
    key: string,
    held: Lease,
    waiters: readonly Promise<Lease>[],
    beforeRelease?: (turn: number) => Promise<void>,
  ): Promise<void> {
    let lease = held;
    for (let turn = 0; turn < waiters.length; turn++) {
      await fixture.untilQueued(key, Math.min(waiters.length - turn, CAPACITY));
      await beforeRelease?.(turn);
      expect(await lease.release()).toEqual({ released: true });
      const next = await Promise.race(waiters.slice(turn).map(async (waiter, i) => ({ i, lease: await waiter })));
      expect(turn + next.i).toBe(turn);
      expect(next.lease.token).toBeGreaterThan(lease.token);
      lease = next.lease;
    }
    await lease.release();
  }

  it.each(DIRECTIONS)('keeps the order of a %s waiter and a %s waiter outside the queue', async (first, second) => {
    const key = `order-${first}`;
    const lease = await (await connect(second)).acquire(key, OPTIONS);
    const waiters: Promise<Lease>[] = [];
    const arrivals: number[] = [];
    for (let i = 0; i < CAPACITY + 3; i++) {
      arrivals.push(Date.now());
      waiters.push((await startWaiter(i % 2 === 0 ? first : second, key)).granted);
    }

    await expectOrder(key, lease, waiters, async (turn) => {
      if (turn + CAPACITY < waiters.length) await untilMarked(key, arrivals[turn + CAPACITY + 1]);
    });
  });

  it.each(DIRECTIONS)('reserves the last entry for a %s waiter against a %s holder', async (first, second) => {
    const key = `reserved-${first}`;
    const holder = await connect(second);
    const lease = await holder.acquire(key, OPTIONS);
    const waiters: Promise<Lease>[] = [];
    for (let i = 0; i <= CAPACITY; i++) waiters.push((await startWaiter(first, key)).granted);
    await untilMarked(key);
    // Without the reservation, the release would give this caller the entry that it frees.
    waiters.push(holder.acquire(key, OPTIONS));
    await expectOrder(key, lease, waiters);
  });
});
