import type { EntityManager, EventSubscriber } from '@mikro-orm/core';
import { fencedTransaction, type TransactionClient } from '../../../../lib/fencing/index.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { ENGINES, useBank } from '../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../support/fencing/leases.fixture.js';
import { getClientName, MAJOR_VERSIONS } from '../../../support/fencing/mikro-orm/versions.fixture.js';
import { type OpenClient, openClient } from '../../../support/fencing/open-client.mjs';
import { refusalOf } from '../../../support/refusal-of.js';

const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };
const WITHDRAW = 'UPDATE accounts SET balance = balance - 10 WHERE id = 1';
const DUPLICATE = 'INSERT INTO accounts VALUES (1, 1)';

const warnings = captureWarnings();
let client: OpenClient;
const query = async (tx: object, sql: string): Promise<unknown> => await client.transactions.query(tx, sql);
const run = <T>(work: (tx: object) => Promise<T>, transactions = client.transactions): Promise<T> =>
  createLocker().using('account:1', { lease: '1s' }, (lease) => fencedTransaction(transactions, lease, work));

/** Returns a client that the library knows nothing about. */
function asCustom(overrides: Partial<TransactionClient<object>> = {}): TransactionClient<object> {
  const { transactions } = client;
  return { client: transactions.client, transaction: (work) => transactions.transaction(work), query, ...overrides };
}

afterEach(() => client.close());

describe('the commit on PostgreSQL', () => {
  const bank = useBank('postgres');

  describe.each(MAJOR_VERSIONS)('with a hook of MikroORM %s', (version) => {
    async function runWithHook(subscribe: (tx: object) => EventSubscriber): Promise<string> {
      client = await openClient(getClientName(version), bank.url, 1);
      return await run(async (tx) => {
        (tx as EntityManager).getEventManager().registerSubscriber(subscribe(tx));
        await query(tx, WITHDRAW);
        return 'done';
      });
    }

    it('includes what the hook writes', async () => {
      await runWithHook((tx) => ({ beforeTransactionCommit: () => query(tx, WITHDRAW).then(() => undefined) }));
      expect(await bank.balances()).toEqual([80, 100, 100]);
    });

    it('does not happen if the hook throws', async () => {
      const running = runWithHook(() => ({ beforeTransactionCommit: () => Promise.reject(new Error('vetoed')) }));
      await expect(running).rejects.toThrow('vetoed');
      expect(await bank.balances()).toEqual([100, 100, 100]);
    });

    it('fails if the hook catches an error that aborts the transaction', async () => {
      const running = runWithHook((tx) => ({
        beforeTransactionCommit: () => Promise.allSettled([query(tx, DUPLICATE)]).then(() => undefined),
      }));
      // Kysely, which MikroORM 7 uses, notices it first.
      await expect(running).rejects.toMatchObject(
        version === '6' ? CANNOT_COMMIT : { name: 'AbortedTransactionError' },
      );
      expect(await bank.balances()).toEqual([100, 100, 100]);
    });

    it('succeeds with a warning if a hook throws afterwards', async () => {
      expect(await runWithHook(() => ({ afterTransactionCommit: () => Promise.reject(new Error('no mail')) }))).toBe(
        'done',
      );
      expect([await bank.balances(), warnings]).toEqual([[90, 100, 100], [expect.stringContaining('had committed')]]);
    });
  });

  it('fails if a statement of a custom client aborts the transaction after the last check', async () => {
    client = await openClient('Knex', bank.url, 1);
    let isArmed = false;
    const transaction: TransactionClient<object>['transaction'] = (work) =>
      client.transactions.transaction(async (tx) => {
        await work(tx);
        if (isArmed) await Promise.allSettled([query(tx, DUPLICATE)]);
        isArmed = false;
      });
    const running = run((tx) => query(tx, WITHDRAW).then(() => (isArmed = true)), asCustom({ transaction }));
    await expect(running).rejects.toMatchObject(CANNOT_COMMIT);
  });

  it('has an unknown outcome if the database cannot confirm it to a custom client', async () => {
    client = await openClient('Knex', bank.url, 1);
    let isDown = false;
    const outage = Object.assign(new Error('down'), { code: 'ECONNREFUSED' });
    const custom = asCustom({
      transaction: (work) => (isDown ? Promise.reject(outage) : client.transactions.transaction(work)),
    });
    const running = run((tx) => query(tx, WITHDRAW).then(() => (isDown = true)), custom);
    await expect(running).rejects.toMatchObject({ code: 'LOCK_BACKEND', outcome: 'unknown', cause: outage });
  });

  it('succeeds inside a transaction that a test never commits', async () => {
    client = await openClient('Knex', bank.url, 1);
    const testing = client.transactions.transaction(async (outer) => {
      const transaction = (work: (tx: object) => Promise<unknown>) =>
        (outer as TransactionClient<object>).transaction(work);
      await run((tx) => query(tx, WITHDRAW), { ...client.transactions, transaction });
      throw new Error('end of the test');
    });
    await expect(testing).rejects.toThrow('end of the test');
  });

  it('is refused unless `strict` allows it, if the role cannot ask for the status of a transaction', async () => {
    client = await openClient('Knex', bank.url, 1);
    await bank.query('REVOKE EXECUTE ON FUNCTION txid_status FROM PUBLIC');
    try {
      const withdraw = (tx: object) => query(tx, WITHDRAW);
      await expect(run(withdraw, asCustom())).rejects.toMatchObject(refusalOf('sql-txid-denied'));
      const lease = await createLocker({ strict: { allow: ['sql-txid-denied'] } }).acquire('account:1');
      await fencedTransaction(asCustom(), lease, withdraw);
    } finally {
      await bank.query('GRANT EXECUTE ON FUNCTION txid_status TO PUBLIC');
    }
    expect([await bank.balances(), warnings]).toEqual([[90, 100, 100], [expect.stringMatching(/txid_status.*unsafe/)]]);
  });
});

describe.each(ENGINES)('the statements of a registered client on %s', (engine) => {
  const bank = useBank(engine);

  async function record(transactions: TransactionClient<object>, keyCount: number): Promise<string[]> {
    await run(() => Promise.resolve());
    const statements: string[] = [];
    const recording = (tx: object, sql: string) => query(tx, sql).finally(() => statements.push(sql));
    const leases = await createLocker().acquire(Array.from({ length: keyCount }, (_, i) => `new:${i}`));
    await fencedTransaction({ ...transactions, query: recording }, leases, () => client.read(1));
    return statements;
  }

  it.each(['a custom client', 'a replaced `query` method'])(
    'reach %s one at a time, and have a bounded size',
    async (kind) => {
      client = await openClient('the plain driver', bank.url, 1);
      const statements = await record(kind === 'a custom client' ? asCustom() : client.transactions, 1_000);
      expect(statements.filter((sql) => sql.includes(';') || sql.length > 30_000)).toEqual([]);
      expect(await bank.query('SELECT 1 FROM nestjs_locked_fences')).toHaveLength(1_001);
    },
  );

  if (engine !== 'postgres') {
    it('do not report success if a custom client loses its transaction just before COMMIT', async () => {
      client = await openClient('Knex', bank.url, 1);
      // Imitates a deadlock in a query that was not awaited.
      const losing = async (tx: object, sql: string) => {
        if (sql === 'COMMIT') await query(tx, 'ROLLBACK');
        return await query(tx, sql);
      };
      await run(() => Promise.resolve());
      await expect(run((tx) => query(tx, WITHDRAW), asCustom({ query: losing }))).rejects.toMatchObject(CANNOT_COMMIT);
    });
  }
});
