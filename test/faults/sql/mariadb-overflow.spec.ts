import { jest } from '@jest/globals';
import { createConnection } from 'mysql2/promise';
import { mysqlStatements } from '../../../lib/backends/sql/mysql/mysql.statements.js';
import type { Lease } from '../../../lib/core/index.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { describeOverflowMarker } from '../../support/fixtures/describe-overflow-marker.js';
import { SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';

/** The number of waiters that fit into a row. */
const CAPACITY = 4;
const OPTIONS = { lease: '60s', wait: '60s', handOver: false } as const;

describe('mariadb: more waiting processes than the queue holds', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);
  afterAll(() => fixture.stop());

  const readMarker = async (key: string): Promise<number> => Number((await fixture.row(key))['wanted_until']);
  const untilMarked = (key: string): Promise<void> =>
    pollUntil(`${key} has a marker`, async () => (await readMarker(key)) !== 0);

  /** Starts a waiter in a new Locker, and resolves when the backend has refused it. */
  async function startWaiter(key: string): Promise<{ readonly granted: Promise<Lease> }> {
    const locker = await ensureConnected(fixture.locker());
    const freed = jest.spyOn(locker.backend, 'freed');
    const granted = locker.acquire(key, OPTIONS);
    await pollUntil('the waiter has been refused', () => Promise.resolve(freed.mock.calls.length > 0));
    return { granted };
  }

  async function startWaiters(key: string, count: number): Promise<Promise<Lease>[]> {
    const waiters: Promise<Lease>[] = [];
    while (waiters.length < count) waiters.push((await startWaiter(key)).granted);
    return waiters;
  }

  /** Releases each lease in turn, and checks that the next of `waiters` gets the key. */
  async function expectOrder(
    held: Lease,
    waiters: readonly Promise<Lease>[],
    beforeRelease?: (left: number) => unknown,
  ) {
    let lease = held;
    for (let turn = 0; turn < waiters.length; turn++) {
      await beforeRelease?.(waiters.length - turn);
      await lease.release();
      const next = await Promise.race(waiters.slice(turn).map(async (waiter, i) => ({ i, lease: await waiter })));
      expect(turn + next.i).toBe(turn);
      expect(next.lease.token).toBeGreaterThan(lease.token);
      lease = next.lease;
    }
    await lease.release();
  }

  /** Resolves when the queue has been refilled, and the oldest waiter outside it has written the marker. */
  async function untilSettled(key: string, arrivals: readonly number[], left: number): Promise<void> {
    await fixture.untilQueued(key, Math.min(left, CAPACITY));
    if (left <= CAPACITY) return;
    const nextArrival = arrivals[arrivals.length - left + CAPACITY + 1] ?? Infinity;
    await pollUntil('the oldest waiter has written the marker', async () => {
      const marker = await readMarker(key);
      return marker !== 0 && -marker < nextArrival;
    });
  }

  it('grants the key to eight processes in request order', async () => {
    const held = await fixture.locker().acquire('order', OPTIONS);
    const arrivals: number[] = [];
    const waiters: Promise<Lease>[] = [];
    while (waiters.length < 2 * CAPACITY) {
      arrivals.push(Date.now());
      waiters.push((await startWaiter('order')).granted);
    }
    await expectOrder(held, waiters, (left) => untilSettled('order', arrivals, left));
    expect(await fixture.row('order')).toMatchObject({ owner: null });
    expect(await readMarker('order')).toBe(0);
  });

  it('queues the next caller of the releasing process behind a process that found the queue full', async () => {
    const locker = fixture.locker();
    const held = await locker.acquire('again', OPTIONS);
    const waiters = await startWaiters('again', CAPACITY + 1);
    await untilMarked('again');
    waiters.push(locker.acquire('again', OPTIONS));
    await expectOrder(held, waiters, (left) => fixture.untilQueued('again', Math.min(left, CAPACITY)));
  });

  it('refuses the reserved entry to a new request', async () => {
    const held = await fixture.locker().acquire('reserved', OPTIONS);
    const table = await fixture.table();
    await fixture.sql(`UPDATE nestjs_locked SET wanted_until = -1 WHERE name = 'reserved'`);
    const owners = ['a', 'b', 'c', 'd'];
    for (const owner of owners) await table.acquire('reserved', owner, 1, 60_000, true);
    expect(await fixture.ownerEntries('reserved')).toHaveLength(CAPACITY);
    for (const owner of owners) await table.dequeue?.('reserved', owner);
    await table.close();
    await held.release();
    expect(await readMarker('reserved')).toBe(0);
  });

  it('removes the marker of a dead waiter once the queue has room for two', async () => {
    const held = await fixture.locker().acquire('dead', OPTIONS);
    const waiters = await startWaiters('dead', CAPACITY);
    await fixture.sql(`UPDATE nestjs_locked SET wanted_until = -1 WHERE name = 'dead'`);
    waiters.push((await startWaiter('dead')).granted);
    await expectOrder(held, waiters, async (left) => {
      if (left !== CAPACITY - 1) return;
      await fixture.untilQueued('dead', left);
      expect(await readMarker('dead')).toBe(0);
    });
  });

  it('serves every process after the waiter that wrote the marker has given up', async () => {
    const key = 'abandoned';
    const lockers = await Promise.all(Array.from({ length: CAPACITY + 1 }, () => ensureConnected(fixture.locker())));
    const held = await lockers[0]!.acquire(key, OPTIONS);
    const served = new Set<unknown>();
    let isRunning = true;
    // With two callers in a process, each release queues the other caller, so the queue never has room for two.
    const loops = [...lockers, ...lockers].map(async (locker) => {
      while (isRunning) await locker.using(key, OPTIONS, () => served.add(locker));
    });
    await fixture.untilQueued(key, CAPACITY);
    const controller = new AbortController();
    const aborted = fixture.locker().acquire(key, { ...OPTIONS, signal: controller.signal });
    await untilMarked(key);
    controller.abort();
    await expect(aborted).rejects.toThrow(/abort/i);
    // Makes the marker older than the callers that the first process has started.
    await fixture.sql(`UPDATE nestjs_locked SET wanted_until = wanted_until + 60000 WHERE name = '${key}'`);
    await held.release();
    try {
      await pollUntil('every process has had the key', () => Promise.resolve(served.size === lockers.length));
    } finally {
      isRunning = false;
      await Promise.all(loops);
    }
  });

  it('erases a full queue after the holder has died, because the queued processes may have died too', async () => {
    const table = await fixture.table();
    for (const owner of ['holder', 'a', 'b', 'c', 'd']) await table.acquire('crash', owner, 1, 60_000, true);
    await table.close();
    const { granted } = await startWaiter('crash');
    await untilMarked('crash');
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'crash'`);
    const lease = await granted;
    expect(await fixture.ownerEntries('crash')).toHaveLength(1);
    await lease.release();
    expect(await fixture.row('crash')).toMatchObject({ owner: null });
    expect(await readMarker('crash')).toBe(0);
  });

  it('serves the live processes of a full queue after the holder has died', async () => {
    const table = await fixture.table();
    await table.acquire('survivors', 'holder', 1, 60_000, true);
    await table.close();
    const waiters = await startWaiters('survivors', CAPACITY + 2);
    await untilMarked('survivors');
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'survivors'`);
    const releases = await Promise.all(waiters.map(async (waiter) => (await waiter).release()));
    expect(releases).toEqual(waiters.map(() => ({ released: true })));
    expect(await fixture.row('survivors')).toMatchObject({ owner: null });
  });

  describeOverflowMarker(() => createConnection(fixture.server.url));

  it.each([
    ['a live wait marker', () => Date.now() + 60_000],
    ['the marker of an older waiter', () => 60_000 - Date.now()],
  ])('does not replace %s that was written since the last poll', async (key, createMarker) => {
    const held = await fixture.locker().acquire(key, OPTIONS);
    const marker = createMarker();
    await fixture.sql('UPDATE nestjs_locked SET wanted_until = ? WHERE name = ?', [marker, key]);
    const { waitForRoom } = mysqlStatements('nestjs_locked', 'nestjs_locked_marks');
    await fixture.sql(waitForRoom.text, waitForRoom.bind({ key, waitedMs: 1_000 }));
    expect(await readMarker(key)).toBe(marker);
    await held.release();
  });
});
