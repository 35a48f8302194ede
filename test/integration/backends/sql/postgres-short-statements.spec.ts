import { jest } from '@jest/globals';
import { isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { PreparedStatements } from '../../../../lib/backends/sql/postgres/postgres.pool.js';
import { postgresStatements } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { systemClock } from '../../../../lib/core/util/clock.js';
import { askUntil } from '../../../support/timing/ask-until.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { SqlStage } from '../../../support/stages/sql.stage.js';

const LEASE_MS = 60_000;
const WORD = { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS };
/** A token far ahead of the clock, and too large for a number. */
const AHEAD = 9_100_000_000_000_001n;
const STATEMENTS = Object.entries(postgresStatements('"nestjs_locked"', true));

describe('postgres: short statements for a key that nobody else wants', () => {
  let stage: SqlStage;
  let table: LockTable;
  let other: LockTable;
  let now: number;

  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
  }, 120_000);
  beforeEach(async () => {
    [table, other] = await Promise.all([stage.table(), stage.table()]);
    now = systemClock.mono();
    jest.spyOn(systemClock, 'mono').mockImplementation(() => now);
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await Promise.all([table.close(), other.close()]);
    await stage.clear();
  });
  afterAll(() => stage.stop());

  async function take(on = table, owner = 'ann'): Promise<string | undefined> {
    const answer = await on.acquire('k', owner, 10, LEASE_MS);
    return isGrant(answer) ? String(answer.first) : undefined;
  }

  const free = async (used = 1) => await table.release('k', 'ann', { used, keepMs: 0 });

  async function statementsOf(...steps: (() => Promise<unknown>)[]): Promise<unknown[]> {
    const run = jest.spyOn(PreparedStatements.prototype, 'run');
    for (const step of steps) await step();
    const names = run.mock.calls.map(([{ text }]) => STATEMENTS.find(([, known]) => known.text === text)?.[0]);
    run.mockRestore();
    return names;
  }

  it('a new key and a known key each need two statements', async () => {
    expect(await statementsOf(take, free, take, free)).toEqual(['take', 'free', 'take', 'free']);
  });

  it('the row has the whole lease and all tokens of the grant', async () => {
    const before = Date.now();
    const first = await take();
    const row = await stage.row('k');
    expect([row['first_token'], row['last_token']]).toEqual([first, String(BigInt(first!) + 9n)]);
    expect(Number(row['expires_at'])).toBeGreaterThanOrEqual(before + LEASE_MS);
    expect(Number(row['expires_at'])).toBeLessThanOrEqual(Date.now() + LEASE_MS);
  });

  it('the next grant starts after the used tokens', async () => {
    await stage.sql(`INSERT INTO nestjs_locked VALUES ('k', NULL, 1, ${AHEAD}, 0, 0)`);
    expect(await take()).toBe(String(AHEAD + 1n));
    await free(3);
    expect(await take()).toBe(String(AHEAD + 4n));
  });

  it('a refusal does not lock the row, so it does not wait for the disk', async () => {
    await take(other, 'bob');
    expect(await take()).toBeUndefined();
    expect(await stage.count(`xmax = '0'`)).toBe(1);
  });

  it('a key is refused if a rival takes it while the statement runs', async () => {
    await withSql(stage.server.adminUrl, async (rival) => {
      await rival('BEGIN');
      await rival(`INSERT INTO nestjs_locked VALUES ('k', 'bob|', 1, 1, ${Date.now() + LEASE_MS}, 0)`);
      const taken = take();
      await askUntil('the statement waits for the row', async () => (await stage.count('NOT granted', 'pg_locks')) > 0);
      await rival('COMMIT');
      expect(await taken).toBeUndefined();
    });
  });

  it('after a refusal, the short statement is skipped for a second', async () => {
    await take(other, 'bob');
    expect(await statementsOf(take, take)).toEqual(['take', 'acquire', 'acquire']);
    await stage.clear();
    now += 1_001;
    expect(await statementsOf(take)).toEqual(['take']);
  });

  it('a process that has waited for the key passes it on with one statement', async () => {
    await take(other, 'bob');
    await table.acquire('k', 'ann', 10, LEASE_MS, true);
    await other.release('k', 'bob', { used: 1, keepMs: 0, again: 'bob again' });
    expect(await statementsOf(free)).toEqual(['release']);
  });

  it.each([
    ['in the queue', 'bob', { isHandedOff: true }],
    ['outside of the queue', undefined, { wanted: true }],
  ])('a release finds a waiter %s', async (_, waiter, result) => {
    await take();
    await (waiter ? other.acquire('k', waiter, 10, LEASE_MS, true) : other.waitExclusive('k', WORD));
    expect(await free()).toMatchObject(result);
  });

  it.each(['expires_at = 1', `owner = 'bob|'`])('a release fails after %s', async (change) => {
    await take();
    await stage.sql(`UPDATE nestjs_locked SET ${change}`);
    expect(await free()).toBeUndefined();
  });
});
