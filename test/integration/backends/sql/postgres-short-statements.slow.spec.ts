import { jest } from '@jest/globals';
import { isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { PreparedStatements } from '../../../../lib/backends/sql/postgres/postgres.pool.js';
import { postgresStatements } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { systemClock } from '../../../../lib/core/time/clock.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';

const LEASE_MS = 60_000;
const WAIT_MARKER = { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS };
/** A token far ahead of the clock, and too large for a number. */
const FUTURE_TOKEN = 9_100_000_000_000_001n;
const STATEMENTS = Object.entries(postgresStatements('"nestjs_locked"', true));

describe('postgres: short statements for an uncontended key', () => {
  let fixture: SqlFixture;
  let table: LockTable;
  let other: LockTable;
  let now: number;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);
  beforeEach(async () => {
    [table, other] = await Promise.all([fixture.table(), fixture.table()]);
    now = systemClock.mono();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => now);
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await Promise.all([table.close(), other.close()]);
    await fixture.clear();
  });
  afterAll(() => fixture.stop());

  async function take(client = table, owner = 'ann'): Promise<string | undefined> {
    const result = await client.acquire('k', owner, 10, LEASE_MS);
    return isGrant(result) ? String(result.first) : undefined;
  }

  const free = async (used = 1) => await table.release('k', 'ann', { used, keepMs: 0 });

  async function recordStatements(...steps: (() => Promise<unknown>)[]): Promise<unknown[]> {
    const run = jest.spyOn(PreparedStatements.prototype, 'run');
    for (const step of steps) await step();
    const names = run.mock.calls.map(([{ text }]) => STATEMENTS.find(([, known]) => known.text === text)?.[0]);
    run.mockRestore();
    return names;
  }

  it('a new key and a known key each need two statements', async () => {
    expect(await recordStatements(take, free, take, free)).toEqual(['take', 'free', 'take', 'free']);
  });

  it('the row stores the full lease and all tokens of the grant', async () => {
    const before = Date.now();
    const first = await take();
    const row = await fixture.row('k');
    expect([row['first_token'], row['last_token']]).toEqual([first, String(BigInt(first!) + 9n)]);
    expect(Number(row['expires_at'])).toBeGreaterThanOrEqual(before + LEASE_MS);
    expect(Number(row['expires_at'])).toBeLessThanOrEqual(Date.now() + LEASE_MS);
  });

  it('the next grant starts after the used tokens', async () => {
    await fixture.sql(`INSERT INTO nestjs_locked VALUES ('k', NULL, 1, ${FUTURE_TOKEN}, 0, 0)`);
    expect(await take()).toBe(String(FUTURE_TOKEN + 1n));
    await free(3);
    expect(await take()).toBe(String(FUTURE_TOKEN + 4n));
  });

  it('an attempt on a busy key does not lock the row, so it does not wait for the disk', async () => {
    await take(other, 'bob');
    expect(await take()).toBeUndefined();
    expect(await fixture.count(`xmax = '0'`)).toBe(1);
  });

  it('a key is busy if another transaction acquires it while the statement runs', async () => {
    await withSql(fixture.server.adminUrl, async (contender) => {
      await contender('BEGIN');
      await contender(`INSERT INTO nestjs_locked VALUES ('k', 'bob|', 1, 1, ${Date.now() + LEASE_MS}, 0)`);
      const taken = take();
      await pollUntil(
        'the statement waits for the row',
        async () => (await fixture.count('NOT granted', 'pg_locks')) > 0,
      );
      await contender('COMMIT');
      expect(await taken).toBeUndefined();
    });
  });

  it('the short statement is skipped for a second after the key was busy', async () => {
    await take(other, 'bob');
    expect(await recordStatements(take, take)).toEqual(['take', 'acquire', 'acquire']);
    await fixture.clear();
    now += 1_001;
    expect(await recordStatements(take)).toEqual(['take']);
  });

  it('a process that has waited for the key hands it off with one statement', async () => {
    await take(other, 'bob');
    await table.acquire('k', 'ann', 10, LEASE_MS, true);
    await other.release('k', 'bob', { used: 1, keepMs: 0, again: 'bob again' });
    expect(await recordStatements(free)).toEqual(['handOff']);
  });

  it.each([
    ['in the queue', 'bob', { isHandedOff: true }],
    ['outside the queue', undefined, { hasWaiters: true }],
  ])('a release finds a waiter %s', async (_, waiter, result) => {
    await take();
    await (waiter ? other.acquire('k', waiter, 10, LEASE_MS, true) : other.waitExclusive('k', WAIT_MARKER));
    expect(await free()).toMatchObject(result);
  });

  it.each(['expires_at = 1', `owner = 'bob|'`])('a release fails after %s', async (change) => {
    await take();
    await fixture.sql(`UPDATE nestjs_locked SET ${change}`);
    expect(await free()).toBeUndefined();
  });
});
