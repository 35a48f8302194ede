import pg from 'pg';
import { type Grant, isGrant, type LockTable } from '../../lib/backends/sql/lock-table.js';
import { SqlStage } from './sql.stage.js';

const LEASE_MS = 60_000;
const TURNS = 10;
/** These keys come first. They occupy all connections, so the keys of a test go into a batch. */
const CROWD = Array.from({ length: 20 }, (_, i) => `crowd ${String(i)}`);
/** A token far ahead of the clock. */
const AHEAD = 9_000_000_000_000_001n;

describe('postgres: keys that wait for a connection share a statement', () => {
  let stage: SqlStage;
  let table: LockTable;

  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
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
    return isGrant(answer) ? answer : undefined;
  }

  const free = async (key: string, used = 1, keepMs = 0) => await table.release(key, 'ann', { used, keepMs });

  /** @returns the results of `calls`, which are made behind the same operation on the crowd */
  async function behind<T>(operation: (key: string) => Promise<unknown>, calls: () => Promise<T>[]): Promise<T[]> {
    const [, results] = await Promise.all([Promise.all(CROWD.map((key) => operation(key))), Promise.all(calls())]);
    return results;
  }

  async function transactionsOf(keys: readonly string[]): Promise<number> {
    return (await stage.sql('SELECT DISTINCT xmin::text FROM nestjs_locked WHERE name = ANY ($1)', [keys])).length;
  }

  it('new and known keys are taken and released together, whatever text they have', async () => {
    const keys = ['NULL', 'a,b', '{"', 'back\\slash', "it's", ' ', 'é', '😀'];
    for (let round = 0; round < 2; round++) {
      expect(await behind(take, () => keys.map((key) => take(key)))).not.toContain(undefined);
      expect([await transactionsOf(keys), await stage.held()]).toEqual([1, CROWD.length + keys.length]);
      expect(await behind(free, () => keys.map((key) => free(key)))).not.toContain(undefined);
      expect([await transactionsOf(keys), await stage.held()]).toEqual([1, 0]);
    }
  });

  it('each key has its own tokens, and gets back those that were not used', async () => {
    await stage.sql(
      `INSERT INTO nestjs_locked VALUES ('z', NULL, 1, ${AHEAD}, 0, 0), ('a', NULL, 1, ${AHEAD + 100n}, 0, 0)`,
    );
    const firsts = async () =>
      (await behind(take, () => [take('z'), take('a')])).map((grant) => Number(grant!.first - AHEAD));
    expect(await firsts()).toEqual([1, 101]);
    expect(await stage.row('z')).toMatchObject({ last_token: String(AHEAD + BigInt(TURNS)) });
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
    const word = { ms: LEASE_MS, enoughMs: LEASE_MS };
    await table.want('queued', word, 'bob');
    await table.want('wanted', word);
    const calls = () => [free('other'), free('over'), free('queued'), free('wanted'), free('kept', 1, LEASE_MS)];
    expect(await behind(free, calls)).toMatchObject([
      undefined,
      undefined,
      { isPassedOn: true },
      { wanted: true },
      { wanted: false },
    ]);
    expect(await take('kept')).toBeUndefined();
  });

  it('a row that a transaction has locked holds up no other key', async () => {
    await take('locked');
    const admin = new pg.Client(stage.server.adminUrl);
    await admin.connect();
    try {
      for (const operation of [free, take]) {
        await admin.query(`BEGIN; SELECT FROM nestjs_locked WHERE name = 'locked' FOR UPDATE`);
        const others = Promise.all(CROWD.map((key) => operation(key)));
        const locked = operation('locked');
        await others;
        await admin.query('COMMIT');
        expect(await locked).toBeDefined();
      }
    } finally {
      await admin.end();
    }
  });

  it('a key that the database refuses fails alone', async () => {
    await stage.sql(`ALTER TABLE nestjs_locked ADD CHECK (name <> 'refused')`);
    const results = await behind(take, () => [take('refused').catch((error: unknown) => error)]);
    expect(results).toMatchObject([{ code: '23514' }]);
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
