import { DataSource } from 'typeorm';
import { type Grant, isGrant, type LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import type { SqlOptions } from '../../../support/servers/sql-engines.js';
import { withSql } from '../../../support/clients/with-sql.js';
import { type Engine, SqlStage } from '../../../support/stages/sql.stage.js';

const LEASE_MS = 60_000;
const TURNS = 10;
/** These keys come first. They occupy all connections, so the keys of a test go into a batch. */
const CROWD = Array.from({ length: 20 }, (_, i) => `crowd ${String(i)}`);
/** A token far ahead of the clock, and too large for a number. */
const AHEAD = 9_100_000_000_000_001n;

const SERVERS: [string, Engine, SqlOptions][] = [
  ['postgres', 'postgres', {}],
  ['mariadb', 'mariadb', {}],
  [
    'mariadb with another sql_mode',
    'mariadb',
    { config: { sql_mode: 'ANSI,SIMULTANEOUS_ASSIGNMENT,NO_BACKSLASH_ESCAPES' } },
  ],
];

describe.each(SERVERS)('%s: keys that wait for a connection share a statement', (_, engine, options) => {
  /** The first token of each grant, by owner and key. */
  const firstTokens = new Map<string, bigint>();
  let stage: SqlStage;
  let table: LockTable;

  beforeAll(async () => {
    stage = await SqlStage.start(engine, options);
  }, 120_000);
  beforeEach(async () => {
    table = await stage.table();
  });
  afterEach(async () => {
    await table.close();
    await stage.clear();
  });
  afterAll(() => stage.stop());

  async function take(key: string, owner = 'ann', on = table): Promise<Grant | undefined> {
    const answer = await on.acquire(key, owner, TURNS, LEASE_MS);
    if (!isGrant(answer)) return undefined;
    firstTokens.set(owner + key, answer.first);
    return answer;
  }

  const free = async (key: string, used = 1, keepMs = 0) =>
    await table.release(key, 'ann', { first: firstTokens.get(`ann${key}`) ?? 1n, used, keepMs });

  /** @returns the results of `calls`, which are made behind the same operation on the crowd */
  async function behind<T>(operation: (key: string) => Promise<unknown>, calls: () => Promise<T>[]): Promise<T[]> {
    const [, results] = await Promise.all([Promise.all(CROWD.map((key) => operation(key))), Promise.all(calls())]);
    return results;
  }

  /** How many statements have written to the server. */
  async function writes(): Promise<number> {
    const [row] = await stage.sql(
      engine === 'postgres'
        ? 'SELECT pg_snapshot_xmax(pg_current_snapshot()) AS n'
        : `SELECT sum(variable_value) AS n FROM information_schema.global_status
           WHERE variable_name IN ('Com_insert', 'Com_insert_select', 'Com_update')`,
    );
    return Number(row?.['n']);
  }

  it('new and known keys are taken and released together, whatever text they have', async () => {
    const keys = ['NULL', 'a,b', '{"', 'back\\slash', "it's", ' ', 'é', 'É', '😀', 'x'.repeat(512)];
    for (const operation of [take, free, take, free]) {
      const before = await writes();
      expect(await behind<unknown>(operation, () => keys.map((key) => operation(key)))).not.toContain(undefined);
      expect((await writes()) - before).toBeLessThan(keys.length);
      expect(await stage.held()).toBe(operation === take ? CROWD.length + keys.length : 0);
    }
  });

  it('each key has its own tokens, and gets back those that were not used', async () => {
    await stage.sql(
      `INSERT INTO nestjs_locked VALUES ('z', NULL, 1, ${AHEAD}, 0, 0), ('a', NULL, 1, ${AHEAD + 100n}, 0, 0)`,
    );
    const firsts = async () =>
      (await behind(take, () => [take('z'), take('a')])).map((grant) => Number(grant!.first - AHEAD));
    expect(await firsts()).toEqual([1, 101]);
    expect(await stage.count(`name = 'z' AND last_token = ${AHEAD + BigInt(TURNS)}`)).toBe(1);
    await behind(free, () => [free('z', 3), free('a', 5)]);
    expect(await firsts()).toEqual([4, 106]);
  });

  it('each key gets the lease that was asked for, whether it is new or known', async () => {
    await take('known');
    await free('known');
    const leases = Object.entries({ new: 2 * LEASE_MS, known: 3 * LEASE_MS });
    const before = Date.now();
    await behind(take, () => leases.map(async ([key, ms]) => await table.acquire(key, 'ann', TURNS, ms)));
    for (const [key, ms] of leases) {
      const began = Number((await stage.row(key))['expires_at']) - ms;
      expect(began).toBeGreaterThanOrEqual(before);
      expect(began).toBeLessThanOrEqual(Date.now());
    }
  });

  it('a held key is granted only to its owner, and a key that two want only to one', async () => {
    const [own] = await Promise.all([take('own'), take('held', 'bob')]);
    const [again, held, ...both] = await behind(take, () => [take('own'), take('held'), take('k'), take('k', 'bob')]);
    expect([String(again?.first), held]).toEqual([String(own!.first), undefined]);
    expect(both.filter(Boolean)).toHaveLength(1);
  });

  it('a release does what it would do alone', async () => {
    await Promise.all([take('other', 'bob'), ...['over', 'queued', 'wanted', 'kept'].map((key) => take(key))]);
    await stage.sql(`UPDATE nestjs_locked SET expires_at = 1 WHERE name = 'over'`);
    const word = { ttlMs: LEASE_MS, refreshBelowMs: LEASE_MS };
    const waiter = await stage.table();
    await waiter.acquire('queued', 'bob', 1, LEASE_MS, true);
    await waiter.waitExclusive('wanted', word);
    await waiter.close();
    const calls = () => [free('other'), free('over'), free('queued'), free('wanted'), free('kept', 1, LEASE_MS)];
    expect(await behind(free, calls)).toMatchObject([
      undefined,
      undefined,
      { isHandedOff: true },
      { wanted: true },
      { wanted: false },
    ]);
    expect(await take('kept')).toBeUndefined();
  });

  it('a release fails if somebody else has had the key since, or its row is gone', async () => {
    await Promise.all([take('since'), take('gone')]);
    await stage.clear();
    await take('since', 'bob');
    await table.release('since', 'bob', { used: 1, keepMs: 0 });
    expect(await behind(free, () => [free('since'), free('gone')])).toEqual([undefined, undefined]);
  });

  it.each(['expires_at = 0', 'expires_at = 0, owner = NULL'])(
    'a release fails after somebody has set %s',
    async (change) => {
      await take('k');
      await stage.sql(`UPDATE nestjs_locked SET ${change}`);
      expect(await behind(free, () => [free('k')])).toEqual([undefined]);
    },
  );

  it('a repeated request does not claim more time than the row has', async () => {
    await take('own');
    await stage.sql(`UPDATE nestjs_locked SET expires_at = expires_at - ${LEASE_MS / 2}`);
    const before = Date.now();
    const [again] = await behind(take, () => [take('own')]);
    expect(Number((await stage.row('own'))['expires_at'])).toBeGreaterThanOrEqual(before + again!.remainingMs);
  });

  it('all keys are taken and released although the answer to their batch is lost', async () => {
    const proxy = await stage.proxy();
    const locker = stage.locker(proxy.url);
    await locker.ping();
    const last = CROWD.slice(-2).map((key) => (engine === 'postgres' ? key : Buffer.from(key).toString('hex')));
    const loseAnswer = () => proxy.dropNextReply((request) => last.every((key) => request.includes(key)));
    const [, leases] = await Promise.all([loseAnswer(), Promise.all(CROWD.map((key) => locker.acquire(key)))]);
    expect(await stage.held()).toBe(CROWD.length);
    const [, results] = await Promise.all([loseAnswer(), Promise.all(leases.map((lease) => lease.release()))]);
    expect(results).toEqual(CROWD.map(() => ({ released: true })));
    expect(await stage.held()).toBe(0);
  });

  it('a row that a transaction has locked holds up no other key', async () => {
    await take('locked');
    await withSql(stage.server.adminUrl, async (admin) => {
      for (const operation of [free, take]) {
        await admin('BEGIN');
        await admin(`SELECT 1 FROM nestjs_locked WHERE name = 'locked' FOR UPDATE`);
        const others = Promise.all(CROWD.map((key) => operation(key)));
        const locked = operation('locked');
        await others;
        await admin('COMMIT');
        expect(await locked).toBeDefined();
      }
    });
  });

  it('a key that the database refuses fails alone', async () => {
    await stage.sql(`ALTER TABLE nestjs_locked ADD CHECK (name <> 'refused')`);
    const results = await behind(take, () => [take('refused').catch((error: unknown) => error)]);
    expect(results).toMatchObject([engine === 'postgres' ? { code: '23514' } : { sqlState: '23000' }]);
    expect(await stage.held()).toBe(CROWD.length);
  });

  it('of two clients that want the same new keys in opposite order, exactly one gets each', async () => {
    const other = await stage.table();
    try {
      for (let round = 0; round < 10; round++) {
        const keys = Array.from({ length: 60 }, (_, i) => `${String(round)}:${String(i)}`);
        const grants = await Promise.all([
          ...keys.map((key) => take(key)),
          ...keys.toReversed().map((key) => take(key, 'bob', other)),
        ]);
        expect(grants.filter(Boolean)).toHaveLength(keys.length);
      }
    } finally {
      await other.close();
    }
  });
});

it.each([
  ['replicates statements', { binlog_format: 'STATEMENT' }],
  ['says that it is older than 10.11', { version: '10.6.20-MariaDB' }],
])(
  'mariadb gets no batches if it %s',
  async (_, config) => {
    const stage = await SqlStage.start('mariadb', { config });
    try {
      const locker = stage.locker();
      await Promise.all(CROWD.map((key) => locker.using(key, () => undefined)));
      expect(await stage.sql(`SHOW GLOBAL STATUS LIKE 'Com_insert_select'`)).toMatchObject([
        // The check of the rights at the start is one.
        { Value: '1' },
      ]);
    } finally {
      await stage.stop();
    }
  },
  120_000,
);

it("mariadb: the application's way to read rows does not reach the locks", async () => {
  const stage = await SqlStage.start('mariadb');
  try {
    const typeCast = (_: unknown, read: () => unknown): unknown => {
      const value = read();
      return Buffer.isBuffer(value) ? value.toString('hex') : value;
    };
    for (const extra of [{ typeCast }, { typeCast: false }, { nestTables: true }]) {
      const locker = stage.locker({ dataSource: new DataSource({ type: 'mariadb', url: stage.server.url, extra }) });
      const leases = await Promise.all(CROWD.map((key) => locker.acquire(key)));
      expect(await Promise.all(leases.map((lease) => lease.release()))).toEqual(CROWD.map(() => ({ released: true })));
    }
  } finally {
    await stage.stop();
  }
}, 120_000);
