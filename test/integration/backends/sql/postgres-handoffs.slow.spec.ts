import { randomUUID } from 'node:crypto';
import { jest } from '@jest/globals';
import pg from 'pg';
import { PreparedStatements } from '../../../../lib/backends/sql/postgres/postgres.pool.js';
import { postgresStatements } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { systemClock } from '../../../../lib/core/time/clock.js';
import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const LEASE_MS = 60_000;
const MARKER = { ttlMs: 5_000, refreshBelowMs: 2_500 };
const RELEASE = { used: 1, keepMs: 0 };
const STATEMENTS = Object.entries(postgresStatements('"nestjs_locked"', true));

/** Each table has its own connections and channel, and stands for a process. */
describe('postgres: a handoff', () => {
  let fixture: SqlFixture;
  const tables: LockTable[] = [];

  beforeAll(async () => void (fixture = await SqlFixture.start('postgres')), 120_000);
  afterEach(async () => {
    jest.restoreAllMocks();
    for (const table of tables.splice(0)) await table.close();
    await fixture.clear();
  });
  afterAll(() => fixture.stop());

  async function connect(owner: string = randomUUID()) {
    const table = await fixture.table();
    tables.push(table);
    const wake = jest.fn();
    const listener = table.listen('k', wake, owner);
    await pollUntil('the process is listening', async () => listener.isListening);
    wake.mockClear();
    return {
      ...{ table, owner },
      acquire: async () => await table.acquire('k', owner, 1, LEASE_MS, true),
      poll: async () => await table.waitExclusive('k', MARKER, owner),
      release: async (again?: string) => await table.release('k', owner, { ...RELEASE, again }),
      untilWoken: () => pollUntil('the waiter is woken', async () => wake.mock.calls.length > 0),
    };
  }

  /** Queues a waiter behind a holder. The clock stands still, so nothing that they remember expires. */
  async function queueWaiter() {
    const [holder, waiter] = [await connect(), await connect()];
    jest.spyOn(systemClock, 'mono').mockReturnValue(systemClock.mono());
    // After a poll, the key counts as contended.
    await holder.poll();
    await holder.acquire();
    await waiter.acquire();
    return { holder, waiter };
  }

  function recordStatements(): () => unknown[] {
    const run = jest.spyOn(PreparedStatements.prototype, 'run');
    return () => run.mock.calls.map(([{ text }]) => STATEMENTS.find(([, known]) => known.text === text)?.[0]);
  }

  it('notifies only one of 32 processes, and so does a probe', async () => {
    const emit = jest.spyOn(pg.Client.prototype, 'emit');
    const processes = [];
    for (let i = 0; i < 32; i++) processes.push(await connect());
    for (const { acquire } of processes) await acquire();
    for (const [turn, { untilWoken, acquire, release }] of processes.entries()) {
      if (turn > 0) await untilWoken();
      expect(isGrant(await acquire())).toBe(true);
      await release();
    }
    // The empty payload is the check at startup.
    const payloads = emit.mock.calls.flatMap(([event, message]) =>
      event === 'notification' ? (message as pg.Notification).payload || [] : [],
    );
    expect(payloads.filter((payload) => payload.includes(' '))).toHaveLength(31);
    expect(new Set(payloads).size).toBe(payloads.length);
  }, 60_000);

  it('serves 200 queued waiters in order', async () => {
    const { table, acquire, release } = await connect();
    const owners = Array.from({ length: 200 }, () => randomUUID());
    await acquire();
    for (const owner of owners) await table.acquire('k', owner, 1, LEASE_MS, true);
    let released = await release();
    for (const owner of owners) {
      expect(released).toEqual({ hasWaiters: false, isHandedOff: true });
      expect(isGrant(await table.acquire('k', owner, 1, LEASE_MS, true))).toBe(true);
      released = await table.release('k', owner, RELEASE);
    }
    expect(await fixture.countHeld()).toBe(0);
  });

  it('uses the shared channel for an owner that is not a UUID', async () => {
    const [holder, waiter] = [await connect(), await connect('custom-owner')];
    await holder.acquire();
    await waiter.acquire();
    const bystander = await connect();
    const wake = jest.fn();
    bystander.table.listen('k', wake);
    await holder.release();
    await pollUntil('the shared channel has a notification', async () => wake.mock.calls.length > 0);
    expect(await fixture.ownerEntries('k')).toEqual(['custom-owner']);
  });

  it('needs no poll, and is confirmed to the full lease by a short statement', async () => {
    const { holder, waiter } = await queueWaiter();
    const [listStatements, again] = [recordStatements(), randomUUID()];
    expect(await waiter.poll()).toBeDefined();
    await holder.release(again);
    expect(await holder.table.waitExclusive('k', MARKER, again)).toBeDefined();
    await waiter.untilWoken();
    expect(await waiter.acquire()).toMatchObject({ first: await fixture.getToken('k') });
    expect(Number((await fixture.row('k'))['expires_at'])).toBeGreaterThan(Date.now() + LEASE_MS / 2);
    await waiter.release();
    expect(listStatements()).toEqual(['handOff', 'confirm', 'handOff']);
  });

  it('is found by the first poll if its notification has come before', async () => {
    const { holder, waiter } = await queueWaiter();
    await holder.release();
    await waiter.untilWoken();
    expect(await waiter.poll()).toBeUndefined();
  });

  it('is not revived by a confirmation after it has expired', async () => {
    const { holder, waiter } = await queueWaiter();
    await holder.release();
    await waiter.untilWoken();
    const expiredToken = await fixture.getToken('k');
    await fixture.sql('UPDATE nestjs_locked SET expires_at = 1');
    await waiter.acquire();
    expect(await fixture.getToken('k')).toBeGreaterThan(expiredToken);
  });

  it.each([
    ['expires_at = 1', undefined],
    [`owner = 'bob|' || owner`, undefined],
    ['wanted_until = expires_at', { hasWaiters: true, isHandedOff: false }],
  ])('does not happen after %s', async (change, result) => {
    const { holder, waiter } = await queueWaiter();
    await holder.release(randomUUID());
    await waiter.acquire();
    await fixture.sql(`UPDATE nestjs_locked SET ${change}`);
    expect(await waiter.release()).toEqual(result);
  });

  it('tells owners apart that differ only where the channel is stored', async () => {
    const { table, acquire } = await connect('00000000-0000-4000-8000-000000000001');
    await acquire();
    expect(isGrant(await table.acquire('k', '00000000-0000-4000-8000-000000000002', 1, LEASE_MS))).toBe(false);
  });
});
