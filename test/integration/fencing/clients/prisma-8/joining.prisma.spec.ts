import { jest } from '@jest/globals';
import { afterCommit, detached } from 'nestjs-locked';
import { joinTransactions, pgTransactions, prismaTransactions } from 'nestjs-locked/fencing';
import pg from 'pg';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { DECLINED, describeJoining, UNCHANGED } from '../describe-joining.js';
import { add, createPool, type Db, execute, openDb, read, write } from './prisma-8.fixture.js';

const bank = useBank('postgres', { entries: 'CREATE TABLE entries (id int PRIMARY KEY, account int NOT NULL)' });
const warnings = captureWarnings();

describe('the injected client of Prisma 8', () => {
  let pool: pg.Pool;
  let db: Db;

  beforeAll(async () => {
    pool = joinTransactions(createPool(bank.url));
    db = await openDb(pool);
  });
  afterEach(() => jest.restoreAllMocks());
  afterAll(() => pool.end());

  const { run, rollBack, expectRefusal, emit } = describeJoining(bank, warnings, () => ({
    transactions: pgTransactions(pool),
    add: (id) => add(db, id),
    read: (id) => read(db, id),
    nest: (work, isSerializable) =>
      db.transaction((tx) => work((id) => add(tx, id)), isSerializable ? { isolationLevel: 'Serializable' } : {}),
  }));

  const writeNested = (id: number) =>
    db.orm.public.Account.where({ id }).updateFirst({
      balance: 0,
      entries: (entries: { create(rows: object[]): unknown }) => entries.create([{ id }]),
    });
  const updateAny = () => db.orm.public.Account.where({ balance: 100 }).updateFirst({ balance: 0 });

  it('is refused by the functions for Prisma 7, which name prismaPool()', () => {
    expect(() => prismaTransactions(db as never)).toThrow('pass `pg: prismaPool(pool)`');
    expect(() => joinTransactions(db as never)).toThrow('With Prisma 8, use prismaPool()');
  });

  it.each([
    ['a nested write', writeNested],
    ['updateFirst() without a unique filter', updateAny],
  ])('runs %s as a nested transaction', async (_, update) => {
    await rollBack(() => update(1));
    expect([await bank.balances(), await bank.query('SELECT id FROM entries'), warnings]).toEqual([UNCHANGED, [], []]);

    const overlapping = run(() => Promise.all([update(1), update(2)]));
    await expect(overlapping).rejects.toMatchObject(refusalOf('fencing-overlapping-parts'));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('runs parallel queries, and leaves no listener on the connection', async () => {
    const listen = jest.spyOn(pg.Client.prototype, 'on');
    await rollBack(async () => {
      listen.mockClear();
      await Promise.all(Array.from({ length: 20 }, () => add(db, 1)));
      expect([await read(db, 1), listen.mock.calls]).toEqual([120, []]);
    });
    expect([await bank.balances(), warnings]).toEqual([UNCHANGED, []]);
  });

  it('sets up the session once in each transaction', async () => {
    const query = jest.spyOn(pg.Connection.prototype, 'parse');
    const readThrice = async () => [await read(db, 1), await read(db, 2), await read(db, 3)];
    await rollBack(readThrice);
    await run(readThrice);
    expect(query.mock.calls.filter(([{ text }]) => text.startsWith('SELECT set_config($1'))).toHaveLength(2);
  });

  it('does not let a raw COMMIT end the transaction', async () => {
    await rollBack(() => add(db, 1).then(() => execute(db, 'COMMIT')));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('fails the call if a savepoint rolls back', async () => {
    const fail = () => db.transaction((tx) => tx.transaction(() => Promise.reject(DECLINED)).catch(() => add(tx, 1)));
    await expect(run(fail)).rejects.toThrow('did not commit');
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('fails the call if a nested transaction times out', async () => {
    const stall = () => db.transaction((tx) => add(tx, 1).then(() => new Promise(() => {})), { timeout: 50 });
    await expectRefusal(stall, /did not commit/);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('fails the call with the `cursor` option', async () => {
    const withCursor = await openDb(pool, { cursor: { batchSize: 10 } });
    await expect(run(() => read(withCursor, 1))).rejects.toThrow('A cursor or a stream');
    expect(await read(withCursor, 1)).toBe(100);
  });

  it('tells middleware of a commit even if the method then rolls back', async () => {
    const outcomes: string[] = [];
    const activityFinalized = (_: unknown, { outcome }: { outcome: string }) => void outcomes.push(outcome);
    const observed = await openDb(pool, { middleware: [{ name: 'observer', activityFinalized }] });
    outcomes.length = 0;

    await rollBack(() => add(observed, 1));
    expect([outcomes, await bank.balances()]).toEqual([['committed'], UNCHANGED]);
  });

  describe('a query that the method does not await', () => {
    async function leaveRunning(start: () => unknown): Promise<void> {
      let task: unknown;
      await run(() => void (task = start()));
      await task;
    }

    it.each([
      ['an update', () => write(db, 1, 0)],
      ['an insert', () => db.orm.public.Account.create({ id: 4, balance: 0 })],
      ['raw SQL', () => add(db, 1)],
    ])('causes one warning if it is %s', async (_, start) => {
      await leaveRunning(start);
      expect(warnings).toEqual([expect.stringMatching(/Service\d+.run did not await a write of Prisma.*Add `await`/)]);

      await leaveRunning(() => write(db, 2, 0));
      expect(warnings).toHaveLength(1);
    });

    it.each([
      ['a read', () => read(db, 1)],
      ['in detached()', () => detached(() => write(db, 1, 0))],
      ['in afterCommit()', () => afterCommit(() => write(db, 1, 0))],
      ['in an event handler', () => emit(() => write(db, 1, 0))],
    ])("causes no warning if it is %s, nor does its connection's next write", async (_, start) => {
      await leaveRunning(start);
      await Promise.all([1, 2, 3, 1].map((id) => add(db, id)));
      expect(warnings).toEqual([]);
    });

    it('is refused if it is a nested write', async () => {
      await leaveRunning(() => expect(writeNested(1)).rejects.toThrow('Add `await`'));
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('commits and rolls back with the method if it already has the connection', async () => {
      let task: unknown;
      const start = async (id: number): Promise<void> => {
        task = Promise.allSettled([write(db, id, 0)]);
        // Prisma then waits for the reply to its session settings.
        await new Promise((resolve) => process.nextTick(resolve));
      };

      await rollBack(() => start(1));
      await task;
      await run(() => start(2));
      expect([await bank.balances(), warnings]).toEqual([[100, 0, 100], []]);
    });
  });
});
