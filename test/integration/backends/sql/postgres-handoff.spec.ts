import { jest } from '@jest/globals';
import { PreparedStatements } from '../../../../lib/backends/sql/postgres/postgres.pool.js';
import { postgresStatements } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { MAX_TURNS } from '../../../../lib/backends/sql/table/lock-row.js';
import { type Grant, isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { systemClock } from '../../../../lib/core/util/clock.js';
import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const LEASE_MS = 60_000;
const WAIT_MARKER = { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS };
const STATEMENTS = Object.entries(postgresStatements('"nestjs_locked"', true));

describe('postgres: the statements of a handoff', () => {
  let fixture: SqlFixture;
  let holder: LockTable;
  let waiter: LockTable;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);
  beforeEach(async () => {
    [holder, waiter] = await Promise.all([fixture.table(), fixture.table()]);
    // The clock advances only when it is read, so a stall cannot expire what the table remembers.
    let now = systemClock.mono();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => (now += 0.001));
    await holder.acquire('k', 'ann', 10, LEASE_MS);
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await Promise.all([holder.close(), waiter.close()]);
    await fixture.clear();
  });
  afterAll(() => fixture.stop());

  const acquire = async (leaseMs = LEASE_MS) => await waiter.acquire('k', 'bob', 10, leaseMs, true);
  const poll = async () => await waiter.waitExclusive('k', WAIT_MARKER, 'bob');

  async function startListening(): Promise<void> {
    const listener = waiter.listen('other', () => undefined);
    await pollUntil('the waiter is listening', () => Promise.resolve(listener.isListening));
    listener.close();
  }

  /** Releases the key, and resolves when the waiter has received the notification. */
  async function release(keepMs = 0): Promise<void> {
    const notified = new Promise((resolve) => waiter.listen('k', resolve));
    await holder.release('k', 'ann', { used: 1, keepMs });
    await notified;
  }

  async function record<T>(step: () => Promise<T>): Promise<{ result: T; statements: unknown[] }> {
    const run = jest.spyOn(PreparedStatements.prototype, 'run');
    const result = await step();
    const statements = run.mock.calls.map(([{ text }]) => STATEMENTS.find(([, known]) => known.text === text)?.[0]);
    run.mockRestore();
    return { result, statements };
  }

  describe('a waiter that has just joined the queue', () => {
    it('skips its first poll, and only that one', async () => {
      await startListening();
      await acquire();
      const { result, statements } = await record(poll);
      expect(statements).toEqual([]);
      expect(result?.remainingMs).toBeGreaterThan(LEASE_MS / 2);
      expect(await record(poll)).toMatchObject({ statements: ['waitExclusive'] });
    });

    it.each([
      ['handed the key to it', 0],
      ['erased the queue', LEASE_MS],
    ])('polls if a release has %s before it waits', async (_, keepMs) => {
      await startListening();
      await acquire();
      await release(keepMs);
      expect(await record(poll)).toMatchObject({ statements: ['waitExclusive'] });
    });

    it('polls if it does not receive notifications', async () => {
      await acquire();
      await holder.release('k', 'ann', { used: 1, keepMs: 0 });
      expect(await poll()).toBeUndefined();
    });

    it('polls if it started to listen only after the release', async () => {
      await acquire();
      await holder.release('k', 'ann', { used: 1, keepMs: 0 });
      await startListening();
      expect(await poll()).toBeUndefined();
    });
  });

  it('a waiter that finds the queue full writes a wait marker', async () => {
    await fixture.sql(`UPDATE nestjs_locked SET owner = owner || repeat('x', 2000) || '|'`);
    await startListening();
    await acquire();
    await poll();
    expect(Number((await fixture.row('k'))['wanted_until'])).toBeGreaterThan(Date.now());
  });

  describe('a waiter that a notification has named', () => {
    beforeEach(async () => {
      await startListening();
      await acquire();
      await holder.acquire('k', 'cat', 10, LEASE_MS, true);
      await release();
    });

    it('gets the full lease and the reserved tokens with one short statement, and keeps the queue', async () => {
      const [first, before] = [await fixture.getToken('k'), Date.now()];
      expect(await record(acquire)).toMatchObject({ statements: ['confirm'] });
      expect(Number((await fixture.row('k'))['expires_at'])).toBeGreaterThanOrEqual(before + LEASE_MS);
      expect(await fixture.ownerEntries('k')).toEqual(['bob', 'cat']);
      expect(await fixture.getToken('k')).toBe(first);
    });

    it('gets the same tokens from a retry', async () => {
      const first = await fixture.getToken('k');
      const tokens = [String(first), String(first + BigInt(MAX_TURNS - 1))];
      const grants = [await acquire(), await acquire()] as Grant[];
      expect(grants.map((grant) => [String(grant.first), String(grant.last)])).toEqual([tokens, tokens]);
    });

    it('gets its grant only after the server has flushed it', async () => {
      const [before] = await fixture.sql('SELECT pg_current_wal_insert_lsn() AS lsn');
      await acquire();
      const [row] = await fixture.sql('SELECT pg_current_wal_flush_lsn() > $1 AS flushed', [before?.['lsn']]);
      expect(row).toEqual({ flushed: true });
    });

    it('never shortens its lease, because the statement may be a delayed copy', async () => {
      const expiresAt = String(Date.now() + 2 * LEASE_MS);
      await fixture.sql(`UPDATE nestjs_locked SET expires_at = ${expiresAt}`);
      await acquire();
      expect((await fixture.row('k'))['expires_at']).toBe(expiresAt);
    });

    it('joins the queue again if another owner holds the key by now', async () => {
      await fixture.sql(`UPDATE nestjs_locked SET owner = 'cat|'`);
      expect(isGrant(await acquire())).toBe(false);
      expect(await fixture.ownerEntries('k')).toEqual(['cat', 'bob']);
    });

    it('gets new tokens if its provisional grant has expired', async () => {
      const last = BigInt((await fixture.row('k'))['last_token'] as string);
      await fixture.sql('UPDATE nestjs_locked SET expires_at = 1');
      expect(((await acquire()) as Grant).first).toBeGreaterThan(last);
    });
  });
});
