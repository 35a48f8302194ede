// The manual lets an application replace the `transaction` method of a built-in client.
import type { Pool } from 'pg';
import { drizzleTransactions, fencedTransaction, type TransactionClient } from '../../../../lib/fencing/index.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { listClients, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';

allowWarnings(/^NESTJS_LOCKED_FENCING A query ran after/);

type Transaction = TransactionClient<object>['transaction'];

const WITHDRAW = 'UPDATE accounts SET balance = balance - 10 WHERE id = 1';

const bank = useBank('postgres');
let client: OpenClient;
const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);
const run = (transaction: Transaction, work: (tx: object) => Promise<unknown>, locker = createLocker()) =>
  locker.using('account:1', (lease) => fencedTransaction({ ...client.transactions, transaction }, lease, work));

afterEach(() => client.close());

describe.each(listClients('postgres'))('a replaced `transaction` method of %s', (name) => {
  const hooks: (() => Promise<unknown>)[] = [];
  const runHooks = async (): Promise<void> => {
    for (const hook of hooks.splice(0)) await hook();
  };
  const withdrawTwice = (tx: object) => {
    hooks.push(() => query(tx, WITHDRAW));
    return query(tx, WITHDRAW);
  };

  beforeEach(async () => {
    client = await openClient(name, bank.url, 1);
  });

  it('may retry the callback', async () => {
    let runs = 0;
    const retrying: Transaction = (work) =>
      client.transactions.transaction(work).then(undefined, () => client.transactions.transaction(work));
    await run(retrying, (tx) =>
      query(tx, WITHDRAW).then(() => (++runs === 1 ? Promise.reject(new Error('conflict')) : 0)),
    );
    expect([runs, await bank.balances()]).toEqual([2, [90, 100, 100]]);
  });

  it("may write on the callback's `tx` before the commit", async () => {
    await run((work) => client.transactions.transaction((tx) => work(tx).then(runHooks)), withdrawTwice);
    expect(await bank.balances()).toEqual([80, 100, 100]);
  });

  it('does not report success if it catches an error that aborts the transaction', async () => {
    let isArmed = false;
    const swallowing: Transaction = (work) =>
      client.transactions.transaction(async (tx) => {
        await work(tx);
        if (isArmed) await Promise.allSettled([query(tx, 'SELECT nonsense')]);
        isArmed = false;
      });
    await expect(run(swallowing, (tx) => query(tx, WITHDRAW).then(() => (isArmed = true)))).rejects.toThrow();
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  if (name === 'the plain driver' || name === 'Drizzle') {
    it("may write on the callback's `tx` after the commit, if `strict` allows it", async () => {
      const locker = createLocker({ strict: { allow: ['fencing-query-after-commit'] } });
      await run((work) => client.transactions.transaction(work).then(runHooks), withdrawTwice, locker);
      expect(await bank.balances()).toEqual([80, 100, 100]);
    });
  }
});

it('a test may register an open transaction of Drizzle as its database', async () => {
  client = await openClient('Drizzle', bank.url, 1);
  const testing = client.transactions.transaction(async (outer) => {
    const transactions = drizzleTransactions(outer as never);
    for (const key of ['first', 'second'])
      await fencedTransaction(transactions, await createLocker().acquire(key), (tx) => query(tx, WITHDRAW));
    throw new Error('end of the test');
  });
  await expect(testing).rejects.toThrow('end of the test');
});

it('a test may replace the COMMIT of pg with another statement', async () => {
  client = await openClient('the plain driver', bank.url, 1);
  const pool = client.transactions.client as Pool;
  pool.on('connect', (connection) => {
    const send = connection.query.bind(connection);
    Object.assign(connection, { query: (sql: string) => send(sql === 'COMMIT' ? 'SAVEPOINT test' : sql) });
  });
  const lease = await createLocker().acquire('account:1');
  expect(await fencedTransaction(client.transactions, lease, () => client.read(1))).toBe(100);
});

it.each([
  ['that is exactly BEGIN', /^BEGIN$/, {}],
  ['that starts with BEGIN, on an imitation of an older pg,', /^BEGIN/, { getTransactionStatus: undefined }],
])('a test may replace a statement %s with a savepoint', async (_, pattern, members) => {
  client = await openClient('the plain driver', bank.url, 1);
  const connection = await (client.transactions.client as Pool).connect();
  const send = connection.query.bind(connection);
  await send('BEGIN');
  const replace = (sql: string) => (pattern.test(sql) ? 'SAVEPOINT test' : sql === 'COMMIT' ? 'RELEASE test' : sql);
  Object.assign(connection, { query: (sql: string) => send(replace(sql)) }, members).release();
  await fencedTransaction(client.transactions, await createLocker().acquire('key'), () => client.write(1, 0));
  expect((await send('SELECT resource FROM nestjs_locked_fences')).rows).toEqual([{ resource: 'key' }]);
  expect(await bank.balances()).toEqual([100, 100, 100]);
});
