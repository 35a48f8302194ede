import { DataSource } from 'typeorm';
import { type Grant, isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import type { SqlOptions } from '../../../support/servers/sql-engines.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { type Engine, SqlFixture } from '../../../support/fixtures/sql.fixture.js';

const LEASE_MS = 60_000;
const TURNS = 10;
/** These keys are sent first and occupy all connections, so that the keys under test go into a batch. */
const FILLER_KEYS = Array.from({ length: 20 }, (_, i) => `filler ${String(i)}`);
/** A token far ahead of the clock, and too large for a number. */
const FUTURE_TOKEN = 9_100_000_000_000_001n;

const SERVERS: [string, Engine, SqlOptions][] = [
  ['postgres', 'postgres', {}],
  ['mariadb', 'mariadb', {}],
  [
    'mariadb with another sql_mode',
    'mariadb',
    { config: { sql_mode: 'ANSI,SIMULTANEOUS_ASSIGNMENT,NO_BACKSLASH_ESCAPES' } },
  ],
];

/**
 * If a batch rolls back while two statements wait for one of its new rows, InnoDB fails one of them as a deadlock. The backend
 * repeats that statement. These specs use its table directly, so the key must then go to the other request.
 */
function acceptInnodbDeadlock(error: unknown): undefined {
  if ((error as { code?: unknown }).code !== 'ER_LOCK_DEADLOCK') throw error;
  return undefined;
}

describe.each(SERVERS)('%s: batching of keys that wait for a connection', (_, engine, options) => {
  /** The first token of each grant, by owner and key. */
  const firstTokens = new Map<string, bigint>();
  let fixture: SqlFixture;
  let table: LockTable;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine, options);
  }, 120_000);
  beforeEach(async () => {
    table = await fixture.table();
  });
  afterEach(async () => {
    await table.close();
    await fixture.clear();
  });
  afterAll(() => fixture.stop());

  async function take(key: string, owner = 'ann', client = table): Promise<Grant | undefined> {
    const result = await client.acquire(key, owner, TURNS, LEASE_MS);
    if (!isGrant(result)) return undefined;
    firstTokens.set(owner + key, result.first);
    return result;
  }

  const free = async (key: string, used = 1, keepMs = 0) =>
    await table.release(key, 'ann', { first: firstTokens.get(`ann${key}`) ?? 1n, used, keepMs });

  /**
   * Starts `operation` for the filler keys, then runs `calls` so that they are batched. Returns the results of `calls`.
   */
  async function runBatched<T>(operation: (key: string) => Promise<unknown>, calls: () => Promise<T>[]): Promise<T[]> {
    const [, results] = await Promise.all([
      Promise.all(FILLER_KEYS.map((key) => operation(key))),
      Promise.all(calls()),
    ]);
    return results;
  }

  /** The number of write statements that the server has run. */
  async function countWrites(): Promise<number> {
    const [row] = await fixture.sql(
      engine === 'postgres'
        ? 'SELECT pg_snapshot_xmax(pg_current_snapshot()) AS n'
        : `SELECT sum(variable_value) AS n FROM information_schema.global_status
           WHERE variable_name IN ('Com_insert', 'Com_insert_select', 'Com_update')`,
    );
    return Number(row?.['n']);
  }

  it('acquires and releases new and existing keys in batches, whatever characters they contain', async () => {
    const keys = ['NULL', 'a,b', '{"', 'back\\slash', "it's", ' ', 'é', 'É', '😀', 'x'.repeat(512)];
    for (const operation of [take, free, take, free]) {
      const before = await countWrites();
      expect(await runBatched<unknown>(operation, () => keys.map((key) => operation(key)))).not.toContain(undefined);
      expect((await countWrites()) - before).toBeLessThan(keys.length);
      expect(await fixture.countHeld()).toBe(operation === take ? FILLER_KEYS.length + keys.length : 0);
    }
  });

  it('issues separate tokens for each key, and reuses the unused ones', async () => {
    await fixture.sql(
      `INSERT INTO nestjs_locked VALUES ('z', NULL, 1, ${FUTURE_TOKEN}, 0, 0), ('a', NULL, 1, ${FUTURE_TOKEN + 100n}, 0, 0)`,
    );
    const takeTokenOffsets = async () =>
      (await runBatched(take, () => [take('z'), take('a')])).map((grant) => Number(grant!.first - FUTURE_TOKEN));
    expect(await takeTokenOffsets()).toEqual([1, 101]);
    expect(await fixture.count(`name = 'z' AND last_token = ${FUTURE_TOKEN + BigInt(TURNS)}`)).toBe(1);
    await runBatched(free, () => [free('z', 3), free('a', 5)]);
    expect(await takeTokenOffsets()).toEqual([4, 106]);
  });

  it('gives each new or existing key its requested lease', async () => {
    await take('known');
    await free('known');
    const leases = Object.entries({ new: 2 * LEASE_MS, known: 3 * LEASE_MS });
    const before = Date.now();
    await runBatched(take, () => leases.map(async ([key, ms]) => await table.acquire(key, 'ann', TURNS, ms)));
    for (const [key, ms] of leases) {
      const grantedAt = Number((await fixture.row(key))['expires_at']) - ms;
      expect(grantedAt).toBeGreaterThanOrEqual(before);
      expect(grantedAt).toBeLessThanOrEqual(Date.now());
    }
  });

  it('grants a held key only to its owner, and a contended key to only one caller', async () => {
    const [own] = await Promise.all([take('own'), take('held', 'bob')]);
    const [retried, held, ...both] = await runBatched(take, () => [
      take('own'),
      take('held'),
      take('k'),
      take('k', 'bob'),
    ]);
    expect([String(retried?.first), held]).toEqual([String(own!.first), undefined]);
    expect(both.filter(Boolean)).toHaveLength(1);
  });

  it('returns the same release results as single statements', async () => {
    await Promise.all([take('other', 'bob'), ...['over', 'queued', 'wanted', 'kept'].map((key) => take(key))]);
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'over'`);
    const marker = { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS };
    const waiter = await fixture.table();
    await waiter.acquire('queued', 'bob', 1, LEASE_MS, true);
    await waiter.waitExclusive('wanted', marker);
    await waiter.close();
    const calls = () => [free('other'), free('over'), free('queued'), free('wanted'), free('kept', 1, LEASE_MS)];
    expect(await runBatched(free, calls)).toMatchObject([
      undefined,
      undefined,
      { isHandedOff: true },
      { hasWaiters: true },
      { hasWaiters: false },
    ]);
    expect(await take('kept')).toBeUndefined();
  });

  it('fails a release if another owner has held the key in the meantime, or if the row was deleted', async () => {
    await Promise.all([take('since'), take('gone')]);
    await fixture.clear();
    await take('since', 'bob');
    await table.release('since', 'bob', { used: 1, keepMs: 0 });
    expect(await runBatched(free, () => [free('since'), free('gone')])).toEqual([undefined, undefined]);
  });

  it.each(['expires_at = 0', 'expires_at = 0, owner = NULL'])(
    'fails a release after an external update sets %s',
    async (change) => {
      await take('k');
      await fixture.sql(`UPDATE nestjs_locked SET ${change}`);
      expect(await runBatched(free, () => [free('k')])).toEqual([undefined]);
    },
  );

  it('does not report more remaining time for a retried acquire than the row has', async () => {
    await take('own');
    await fixture.sql(`UPDATE nestjs_locked SET expires_at = expires_at - ${LEASE_MS / 2}`);
    const before = Date.now();
    const [retried] = await runBatched(take, () => [take('own')]);
    expect(Number((await fixture.row('own'))['expires_at'])).toBeGreaterThanOrEqual(before + retried!.remainingMs);
  });

  it('acquires and releases all keys even if the reply to their batch is lost', async () => {
    const proxy = await fixture.proxy();
    const locker = fixture.locker(proxy.url);
    await locker.ping();
    const last = FILLER_KEYS.slice(-10).map((key) => (engine === 'postgres' ? key : Buffer.from(key).toString('hex')));
    // On MariaDB, any two of the retried keys may get a session lock, and those are released outside the batch.
    const dropBatchReply = () =>
      proxy.dropNextReply((request) => last.filter((key) => request.includes(key)).length > 1);
    const [, leases] = await Promise.all([
      dropBatchReply(),
      Promise.all(FILLER_KEYS.map((key) => locker.acquire(key))),
    ]);
    expect(await fixture.countHeld()).toBe(FILLER_KEYS.length);
    const [, results] = await Promise.all([dropBatchReply(), Promise.all(leases.map((lease) => lease.release()))]);
    expect(results).toEqual(FILLER_KEYS.map(() => ({ released: true })));
    expect(await fixture.countHeld()).toBe(0);
  });

  it('does not delay other keys while a transaction locks one row', async () => {
    await take('locked');
    await withSql(fixture.server.adminUrl, async (admin) => {
      for (const operation of [free, take]) {
        await admin('BEGIN');
        await admin(`SELECT 1 FROM nestjs_locked WHERE name = 'locked' FOR UPDATE`);
        const others = Promise.all(FILLER_KEYS.map((key) => operation(key)));
        const locked = operation('locked');
        await others;
        await admin('COMMIT');
        expect(await locked).toBeDefined();
      }
    });
  });

  it('fails only the key that the database rejects', async () => {
    await fixture.sql(`ALTER TABLE nestjs_locked ADD CHECK (name <> 'refused')`);
    const results = await runBatched(take, () => [take('refused').catch((error: unknown) => error)]);
    expect(results).toMatchObject([engine === 'postgres' ? { code: '23514' } : { sqlState: '23000' }]);
    expect(await fixture.countHeld()).toBe(FILLER_KEYS.length);
  });

  it('grants each key exactly once when two clients request the same new keys in opposite order', async () => {
    const other = await fixture.table();
    try {
      for (let round = 0; round < 10; round++) {
        const keys = Array.from({ length: 60 }, (_, i) => `${String(round)}:${String(i)}`);
        const grants = await Promise.all([
          ...keys.map((key) => take(key).catch(acceptInnodbDeadlock)),
          ...keys.toReversed().map((key) => take(key, 'bob', other).catch(acceptInnodbDeadlock)),
        ]);
        expect(grants.filter(Boolean)).toHaveLength(keys.length);
      }
    } finally {
      await other.close();
    }
  });
});

it.each([
  ['uses statement-based replication', { binlog_format: 'STATEMENT' }],
  ['reports a version older than 10.11', { version: '10.6.20-MariaDB' }],
])(
  'mariadb: does not batch if the server %s',
  async (_, config) => {
    const fixture = await SqlFixture.start('mariadb', { config });
    try {
      const locker = fixture.locker();
      await Promise.all(FILLER_KEYS.map((key) => locker.using(key, () => undefined)));
      expect(await fixture.sql(`SHOW GLOBAL STATUS LIKE 'Com_insert_select'`)).toMatchObject([
        // The privilege check at startup runs one such statement.
        { Value: '1' },
      ]);
    } finally {
      await fixture.stop();
    }
  },
  120_000,
);

it("mariadb: ignores the application's `typeCast` and `nestTables` options", async () => {
  const fixture = await SqlFixture.start('mariadb');
  try {
    const typeCast = (_: unknown, read: () => unknown): unknown => {
      const value = read();
      return Buffer.isBuffer(value) ? value.toString('hex') : value;
    };
    for (const extra of [{ typeCast }, { typeCast: false }, { nestTables: true }]) {
      const locker = fixture.locker({
        dataSource: new DataSource({ type: 'mariadb', url: fixture.server.url, extra }),
      });
      const leases = await Promise.all(FILLER_KEYS.map((key) => locker.acquire(key)));
      expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(
        FILLER_KEYS.map(() => ({ released: true })),
      );
    }
  } finally {
    await fixture.stop();
  }
}, 120_000);
