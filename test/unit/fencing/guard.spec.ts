import type Database from 'better-sqlite3';
import { LeaseSet, LockLostError, LockOptionsError, LockUsageError, StaleTokenError } from '../../../lib/core/index.js';
import { type FenceExecutor, fenceTableDdl, type FencingToken, guard } from '../../../lib/fencing/index.js';
import { sqliteDriver } from '../../support/clients/sqlite-engines.js';
import { createLocker } from '../../support/fencing/leases.fixture.js';

const token = (storeKey: string, value: bigint, backend = 'redis'): FencingToken => ({
  storeKey,
  token: value,
  backend,
});

describe('guard', () => {
  let database: Database.Database;
  let sent: { sql: string; params: readonly unknown[] }[];
  let execute: FenceExecutor;

  beforeEach(() => {
    database = new (sqliteDriver())(':memory:');
    database.exec(fenceTableDdl('sqlite'));
    sent = [];
    execute = (sql, params) => {
      sent.push({ sql, params });
      return Promise.resolve(database.prepare(sql).run(...params).changes);
    };
  });

  afterEach(() => database.close());

  it('runs one statement when the row exists, and binds all token fields as parameters', async () => {
    await guard(token("o'k", 12345n), execute, { engine: 'sqlite' });
    sent = [];
    await guard(token("o'k", 12345n), execute, { engine: 'sqlite' });
    expect(sent).toHaveLength(1);
    expect(sent[0]!.sql).not.toMatch(/12345|o'k|redis/);
    expect(sent[0]!.params).toEqual(['12345', "o'k", 'redis', '12345']);
  });

  it('checks the token against a row that was inserted concurrently', async () => {
    const insertRow = database.prepare('INSERT INTO nestjs_locked_fences VALUES (?, ?, ?, 0)');
    for (const [key, kind, stored, outcome] of [
      ['a', 'redis', 0, undefined],
      ['b', 'redis', 5, undefined],
      ['c', 'redis', 6, StaleTokenError],
      ['d', 'memory', 0, LockUsageError],
    ] as const) {
      // Insert the row right after the first UPDATE, which found none.
      const racingExecutor: FenceExecutor = async (sql, params) => {
        const affected = await execute(sql, params);
        if (sent.length === 1) insertRow.run(key, kind, stored);
        return affected;
      };
      sent = [];
      const guarded = guard(token(key, 5n), racingExecutor, { engine: 'sqlite' });
      const errorClass = await guarded.then(
        () => undefined,
        (error: unknown) => (error as Error).constructor,
      );
      expect(errorClass).toBe(outcome);
    }
  });

  it('locks keys in byte order, and detects a stale token among several for the same key', async () => {
    const fences = [token('b', 5n), token('\u{10000}', 5n), token('a', 5n), token('\uffff', 5n)];
    await guard(fences, execute, { engine: 'sqlite' });
    expect(sent.filter(({ sql }) => /<=/.test(sql)).map(({ params }) => params[1])).toEqual([
      'a',
      'a',
      'b',
      'b',
      '\uffff',
      '\uffff',
      '\u{10000}',
      '\u{10000}',
    ]);
    await expect(guard([token('c', 4n), token('c', 5n)], execute, { engine: 'sqlite' })).rejects.toThrow(
      StaleTokenError,
    );
  });

  it('runs no SQL for a lease that is no longer held', async () => {
    const lease = await createLocker().acquire('k');
    const lost = await createLocker().acquire('l', { maxHold: 150 });
    const set = new LeaseSet([lease, lost]);
    await guard(set, execute, { engine: 'sqlite' });
    await new Promise((resolve) => lost.signal.addEventListener('abort', resolve));
    await lease.release();
    sent = [];
    await expect(guard(lease, execute, { engine: 'sqlite' })).rejects.toThrow(LockUsageError);
    await expect(guard([lost], execute, { engine: 'sqlite' })).rejects.toThrow(LockLostError);
    await expect(guard(set, execute, { engine: 'sqlite' })).rejects.toThrow();
    expect(sent).toEqual([]);
  });

  it('runs no SQL for an invalid token', async () => {
    for (const fence of [
      [],
      {},
      token('k', -1n),
      token('', 1n),
      token('k', 2n ** 62n),
      token('k', 1n, 'A B'),
      7,
      null,
    ]) {
      await expect(guard(fence as FencingToken, execute, { engine: 'sqlite' })).rejects.toMatchObject({
        code: expect.stringMatching(/^LOCK_/),
      });
    }
    expect(sent).toEqual([]);
  });

  it('throws if the executor does not return a usable row count', async () => {
    for (const result of [undefined, null, '1', 1n, NaN, -1]) {
      const invalidExecutor = (() => Promise.resolve(result)) as unknown as FenceExecutor;
      await expect(guard(token('k', 1n), invalidExecutor, { engine: 'sqlite' })).rejects.toThrow(
        /number of affected rows/,
      );
    }
  });

  it.each([
    ['engine', { engine: 'oracle' }],
    ['table', { engine: 'sqlite', table: 'a b' }],
    ['table', { engine: 'sqlite', table: 'x"; DROP TABLE y; --' }],
    ['schema', { engine: 'postgres', schema: 'a.b' }],
    ['placeholder', { engine: 'sqlite', placeholder: ':' }],
    ['tabel', { engine: 'sqlite', tabel: 'x' }],
  ])('rejects the option %s in %p', async (option, options) => {
    await expect(guard(token('k', 1n), execute, options as never)).rejects.toThrow(LockOptionsError);
    await expect(guard(token('k', 1n), execute, options as never)).rejects.toMatchObject({ option });
    expect(sent).toEqual([]);
  });

  it.each([
    [{ engine: 'postgres' }, /"nestjs_locked_fences" SET token = CAST\(CAST\(\$1 AS text\) AS bigint\).*\$4/],
    [{ engine: 'postgres', placeholder: '?' }, /CAST\(CAST\(\? AS text\)/],
    [{ engine: 'postgres', schema: 'shop', table: 'f' }, /UPDATE "shop"\."f" SET/],
    [{ engine: 'mysql' }, /`nestjs_locked_fences` SET token = CAST\(\? AS SIGNED\)/],
    [{ engine: 'mariadb', placeholder: '$' }, /CAST\(\$1 AS SIGNED\)/],
  ] as const)('generates the SQL dialect for %p', async (options, expectedSql) => {
    const record: FenceExecutor = (sql, params) => {
      sent.push({ sql, params });
      return Promise.resolve(1);
    };
    await guard(token('k', 1n), record, options);
    expect(sent.find(({ sql }) => sql.startsWith('UPDATE'))?.sql).toMatch(expectedSql);
  });
});
