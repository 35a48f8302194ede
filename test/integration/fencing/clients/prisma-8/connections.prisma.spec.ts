import { setTimeout as sleep } from 'node:timers/promises';
import { fencedTransaction, joinTransactions, pgTransactions, prismaPool } from 'nestjs-locked/fencing';
import type pg from 'pg';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { Gate } from '../../../../support/gate.js';
import { until } from '../../../../support/nest/application.js';
import { TcpProxy } from '../../../../support/proxy/tcp-proxy.js';
import { DECLINED, UNCHANGED } from '../describe-joining.js';
import { add, createDb, createPool, type Db, execute, openDb, read } from './prisma-8.fixture.js';

/** Prisma tests a connection that has been idle for more than a second. */
const IDLE_MS = 1_100;

const bank = useBank('postgres');
const warnings = captureWarnings();
const locker = createLocker();
let proxy: TcpProxy;
let pool: pg.Pool;

beforeEach(async () => {
  proxy = await TcpProxy.start(bank.url);
  pool = createPool(proxy.url, { max: 2, connectionTimeoutMillis: 3_000 });
});
afterEach(async () => {
  await pool.end();
  await proxy.close();
});

function run<T>(work: () => Promise<T>, { key = 'key', registered = pool } = {}): Promise<T> {
  return locker.using(key, (lease) => fencedTransaction(pgTransactions(registered), lease, work));
}

describe('after an idle connection has died unnoticed', () => {
  /** The next statement on the connection gets a reset. */
  async function readOnDeadConnection(db: Db): Promise<unknown> {
    await read(db, 1);
    await read(db, 1);
    await sleep(IDLE_MS);
    const [balance] = await Promise.all([read(db, 1), proxy.dropNextReply()]);
    return balance;
  }

  it('queries succeed inside and outside a transaction, on one new connection', async () => {
    const db = await openDb(joinTransactions(pool));
    expect(await readOnDeadConnection(db)).toBe(100);

    await run(() => add(db, 1));
    await add(db, 2);
    await db.transaction((tx) => add(tx, 3));
    expect([await bank.balances(), proxy.acceptedCount, warnings]).toEqual([[101, 101, 101], 2, []]);
  });

  it('control: every query fails without prismaPool(), as a warning has predicted', async () => {
    const db = createDb({ pg: joinTransactions(pool) });
    await read(db, 1);
    expect(warnings).toEqual([expect.stringContaining('Pass `pg: prismaPool(pool)`')]);

    await expect(readOnDeadConnection(db)).rejects.toMatchObject({ name: 'SqlConnectionError' });
    await expect(read(db, 1)).rejects.toThrow('evicted each one');
    expect(warnings).toHaveLength(1);
  });
});

it('rolls back a call whose connection dies, and runs the next one', async () => {
  const db = await openDb(pool);
  const call = run(async () => {
    await add(db, 1);
    await execute(db, 'SELECT pg_terminate_backend(pg_backend_pid())');
  });
  await expect(call).rejects.toThrow('terminating connection');

  await run(() => add(db, 2));
  expect(await bank.balances()).toEqual([100, 101, 100]);
});

describe('if the first query arrives while transactions hold all connections', () => {
  async function startUnderLoad(db: Db): Promise<string[]> {
    const gates = [new Gate(), new Gate()];
    const calls = gates.map((gate, i) => run(() => gate.pass().then(() => add(db, 1)), { key: `key:${i}` }));
    await Promise.all(gates.map(({ entered }) => entered));

    const reading = read(db, 2);
    await until(() => pool.waitingCount === 1);
    for (const gate of gates) gate.open();
    return await Promise.all([...calls, reading].map((each) => each.then(() => 'succeeded', String)));
  }

  it("all succeed after the manual's first transaction", async () => {
    expect(await startUnderLoad(await openDb(pool))).toEqual(['succeeded', 'succeeded', 'succeeded']);
    expect(await bank.balances()).toEqual([102, 100, 100]);
  });

  it("control: without it, all wait for Prisma's first-use check until the pool's timeout", async () => {
    const timedOut = expect.stringContaining('timeout exceeded');
    expect(await startUnderLoad(createDb({ pg: prismaPool(pool) }))).toEqual([timedOut, timedOut, timedOut]);
  });
});

describe('prismaPool()', () => {
  it('returns one object for a pool and all its views', () => {
    const result = prismaPool(pool);
    for (const each of [pool, joinTransactions(pool), result]) expect(prismaPool(each)).toBe(result);
    expect(pool.listenerCount('release')).toBe(1);
  });

  it('joins with Prisma and with plain SQL, whichever view of the pool is registered', async () => {
    const db = await openDb(pool);
    const views = [joinTransactions(pool), prismaPool(pool)];
    const decline = async (): Promise<never> => {
      await add(db, 1);
      for (const view of views) await view.query('UPDATE accounts SET balance = 0');
      throw DECLINED;
    };

    for (const registered of [pool, ...views]) await expect(run(decline, { registered })).rejects.toBe(DECLINED);
    expect([await bank.balances(), warnings]).toEqual([UNCHANGED, []]);
  });
});
