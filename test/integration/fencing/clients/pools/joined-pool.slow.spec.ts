import { jest } from '@jest/globals';
import { createObserveModule } from '@nestjs/observe';
import { eq, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import { Kysely, PostgresDialect } from 'kysely';
import { Locker } from 'nestjs-locked/core';
import {
  currentTransaction,
  drizzleTransactions,
  fencedTransaction,
  joinTransactions,
  kyselyTransactions,
  pgTransactions,
} from 'nestjs-locked/fencing';
import { postgres } from 'nestjs-locked/postgres';
import pg from 'pg';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { DECLINED, describeJoining, type JoinedClient, UNCHANGED, useService } from '../describe-joining.js';

const ADD = 'UPDATE accounts SET balance = balance + 1 WHERE id = $1';
const accounts = pgTable('accounts', { id: integer(), balance: integer() });

const bank = useBank('postgres');
const warnings = captureWarnings();
let original: pg.Pool;
let pool: pg.Pool;

const createPool = (connectionString: string) =>
  new pg.Pool({ connectionString, max: 4, connectionTimeoutMillis: 20_000 });
const createKysely = () =>
  new Kysely<{ accounts: { id: number; balance: number } }>({ dialect: new PostgresDialect({ pool }) });

beforeAll(() => {
  original = createPool(bank.adminUrl).on('error', () => undefined); // The server stops first.
  pool = joinTransactions(original);
});
afterAll(() => pool.end());

const CLIENTS: Record<string, () => Omit<JoinedClient, 'transactions'>> = {
  Drizzle() {
    const db = drizzle(pool);
    const addOn = (on: Pick<typeof db, 'update'>) => (id: number) =>
      on
        .update(accounts)
        .set({ balance: sql`balance + 1` })
        .where(eq(accounts.id, id));
    return {
      add: addOn(db),
      read: async (id) => (await db.select().from(accounts).where(eq(accounts.id, id)))[0]?.balance,
      nest: (work, isSerializable) =>
        db.transaction(async (tx) => await work(addOn(tx)), isSerializable ? { isolationLevel: 'serializable' } : {}),
    };
  },
  Kysely() {
    const db = createKysely();
    const addOn = (on: typeof db) => (id: number) =>
      on
        .updateTable('accounts')
        .set((eb) => ({ balance: eb('balance', '+', 1) }))
        .where('id', '=', id)
        .execute();
    return {
      add: addOn(db),
      read: async (id) => (await db.selectFrom('accounts').selectAll().where('id', '=', id).execute())[0]?.balance,
      nest: (work, isSerializable) =>
        (isSerializable ? db.transaction().setIsolationLevel('serializable') : db.transaction()).execute(
          async (tx) => await work(addOn(tx)),
        ),
    };
  },
};

describe.each(Object.entries(CLIENTS))('%s on a joined pool', (_, create) => {
  describeJoining(bank, warnings, () => ({ ...create(), transactions: pgTransactions(pool) }));
});

describe('a joined pool', () => {
  // The tests above register the joined pool.
  const { run, rollBack, expectRefusal, locks } = useService(() => pgTransactions(original));
  const otherBank = useBank('postgres');

  it('joins with saved statements and builders, plain SQL and currentTransaction()', async () => {
    const builder = drizzle(pool)
      .update(accounts)
      .set({ balance: sql`balance + 1` });
    const prepared = builder.prepare('add');
    await rollBack(async () => {
      await builder;
      await prepared.execute();
      await pool.query(ADD, [1]);
      const { rows } = await currentTransaction(pool).query('SELECT balance FROM accounts WHERE id = 1');
      expect(rows).toEqual([{ balance: 103 }]);
    });
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('joins in callbacks', async () => {
    const write = (done: (error: unknown) => void) =>
      pool.query(ADD, [1], () =>
        pool.connect((_, connection, release) =>
          connection!.query(ADD, [2], () => {
            release();
            pool.query(ADD, [3], done);
          }),
        ),
      );
    await rollBack(() => new Promise(write));
    await run(() => new Promise(write));
    await new Promise(write);
    expect(await bank.balances()).toEqual([102, 102, 102]);
  });

  it('supports a spy, and refuses a write on the original pool', async () => {
    const spy = jest.spyOn(pool, 'query');
    await rollBack(() => pool.query(ADD, [1]));
    await pool.query(ADD, [2]);
    expect(spy).toHaveBeenCalledTimes(2);
    spy.mockRestore();
    await expect(run(() => original.query(ADD, [3]))).rejects.toThrow('Use only the pool that joinTransactions');
    expect(await bank.balances()).toEqual([100, 101, 100]);
    expect(joinTransactions(pool)).toBe(pool);
  });

  it('joins behind the Proxy of @nestjs/observe', async () => {
    const injected = createObserveModule().ObserveInstrument!.instanceDecorator(pool) as pg.Pool;
    const write = () => injected.query(ADD, [1]).then(() => Promise.reject(DECLINED));
    const call = locks().using('key', (lease) => fencedTransaction(pgTransactions(injected), lease, write));
    await expect(call).rejects.toBe(DECLINED);
    expect(await bank.balances()).toEqual(UNCHANGED);
    expect(() => drizzleTransactions(drizzle(injected))).toThrow(/must be pgTransactions/);
  });

  it('keeps two databases apart', async () => {
    const other = joinTransactions(createPool(otherBank.url));
    const addToBoth = () => Promise.all([pool.query(ADD, [1]), other.query(ADD, [1])]);
    await rollBack(async () => {
      await addToBoth();
      await locks().using('key', (lease) => fencedTransaction(pgTransactions(other), lease, addToBoth));
    });
    await other.end();
    expect([await bank.balances(), await otherBank.balances()]).toEqual([UNCHANGED, [102, 100, 100]]);
  });

  it('does not roll back the locks of a backend on the same pool', async () => {
    const [locker, rival] = [new Locker(postgres({ pool, createTable: true })), new Locker(postgres({ pool }))];
    let release = (): unknown => undefined;
    await rollBack(async () => {
      const lease = await locker.acquire('inner');
      release = () => lease.release();
    });
    expect(await rival.tryAcquire('inner')).toBeFalsy();
    await release();
    await Promise.all([locker.close(), rival.close()]);
  });

  describe('with `strict: false`', () => {
    const lenient = useService(() => pgTransactions(original), { strict: false });

    it('warns about a write on a connection from before the call', async () => {
      const connection = await pool.connect();
      await lenient.run(() => connection.query(ADD, [1])).finally(() => connection.release());
      expect(warnings).toEqual([expect.stringContaining('from outside its fenced transaction')]);
    });
  });

  it('fails the call after a rollback to a savepoint, or a BEGIN without COMMIT', async () => {
    const nestTwice = () =>
      drizzle(pool).transaction((tx) => tx.transaction(() => Promise.reject(DECLINED)).catch(() => 'caught'));
    await expect(run(nestTwice)).rejects.toThrow(/did not commit/);
    const abandon = async () => {
      const connection = await pool.connect();
      await connection.query('/* order */ START TRANSACTION;');
      await connection.query(ADD, [1]);
      connection.release();
    };
    await expect(run(abandon)).rejects.toThrow(/did not commit/);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('refuses a cursor', () =>
    expectRefusal(() => Promise.resolve().then(() => pool.query(new pg.Query('SELECT 1'))), /A cursor or a stream/));

  it('refuses the registration of Drizzle or Kysely', () => {
    expect(() => drizzleTransactions(drizzle(pool))).toThrow(/must be pgTransactions/);
    for (const each of [pool, original])
      expect(() => kyselyTransactions(createKysely(), each)).toThrow(/must be pgTransactions/);
  });

  it('is the only instance that joinTransactions() accepts', () => {
    for (const other of [undefined, null, 'postgres://', {}, pg.Pool, new pg.Client(), drizzle(pool), createKysely()])
      expect(() => joinTransactions(other as never)).toThrow(/needs an instance of the Pool of pg/);
  });
});
