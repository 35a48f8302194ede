// Packages that wrap each test in a transaction, and roll it back.
import { setImmediate } from 'node:timers/promises';
import { Pool } from 'pg';
import type { DataSource } from 'typeorm';
import * as typeorm from '../../../../../lib/backends/typeorm/index.js';
import type { Lease } from '../../../../../lib/core/index.js';
import { fencedTransaction, pgTransactions } from '../../../../../lib/fencing/index.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { acquireOlderAndNewer, createLocker } from '../../../../support/fencing/leases.fixture.js';
import { requireTool, useOldTypeOrm } from '../../../../support/fencing/typeorm-0.3.fixture.js';

interface Queryable {
  query(sql: string): Promise<unknown>;
}
type Work = (tx: Queryable) => Promise<unknown>;

const READ = 'SELECT balance FROM accounts WHERE id = 1';
const withdraw: Work = (tx) => tx.query('UPDATE accounts SET balance = balance - 1 WHERE id = 1');
const open = useOldTypeOrm();

describe('pg-transactional-tests', () => {
  const bank = useBank('postgres');

  describe.each(['a registered pool', 'TypeORM', 'TypeORM with joinRepositories'])('with %s', (client) => {
    let testTransaction: Record<'start' | 'rollback' | 'close', () => Promise<void>>;
    let database: Queryable;
    let read: () => Promise<unknown>;
    let run: (lease: Lease, work: Work) => Promise<unknown>;
    let pool: Pool;

    beforeEach(async () => {
      ({ testTransaction } = requireTool('pg-transactional-tests') as { testTransaction: typeof testTransaction });
      await testTransaction.start();
      pool = new Pool({ connectionString: bank.url });
      if (client === 'a registered pool') {
        const transactions = pgTransactions(pool);
        database = pool;
        read = async () => (await pool.query<object>(READ)).rows;
        run = (lease, work) => fencedTransaction(transactions, lease, work);
      } else {
        const source = (database = await open({ type: 'postgres', url: bank.url }));
        const joinRepositories = client !== 'TypeORM';
        read = () => source.query(READ);
        run = (lease, work) =>
          typeorm.fencedTransaction(source, lease, { joinRepositories }, (tx) => work(joinRepositories ? source : tx));
      }
    });
    afterEach(() => testTransaction.close().then(() => pool.end()));

    it.each<[string, Work, 'older' | 'newer', string]>([
      ['commits', withdraw, 'newer', 'fulfilled'],
      ['waits before it commits', (tx) => withdraw(tx).then(() => setImmediate()), 'newer', 'fulfilled'],
      ['throws', (tx) => withdraw(tx).then(() => Promise.reject(new Error('declined'))), 'newer', 'rejected'],
      ['catches a failed query', (tx) => Promise.allSettled([tx.query('SELECT nonsense')]), 'newer', 'rejected'],
      ['has a stale token', withdraw, 'older', 'rejected'],
    ])('leaves nothing in the database after a call that %s', async (_, work, holder, status) => {
      const leases = await acquireOlderAndNewer('key');
      await run(leases.newer, withdraw);
      expect(await Promise.allSettled([run(leases[holder], work)])).toMatchObject([{ status }]);
      await withdraw(database);
      const inTest = await read();
      await testTransaction.rollback();
      expect(await bank.balances()).toEqual([100, 100, 100]);
      expect(await bank.query('SELECT * FROM nestjs_locked_fences')).toEqual([]);
      expect(inTest).toEqual([{ balance: status === 'fulfilled' ? 97 : 98 }]);
    });
  });
});

describe.each(['postgres', 'mariadb'] as const)('typeorm-transactional-tests on %s', (type) => {
  const bank = useBank(type);
  const fenced = (source: DataSource, work: Work) =>
    createLocker().using('key', (lease) => typeorm.fencedTransaction(source, lease, work));

  it.each([
    ['fencedTransaction()', fenced],
    ['plainTransaction()', (source: DataSource, work: Work) => typeorm.plainTransaction(source, work)],
  ])('keeps its transaction, because %s is refused', async (_, run) => {
    const { TransactionalTestContext } = requireTool('typeorm-transactional-tests') as {
      TransactionalTestContext: new (source: DataSource) => Record<'start' | 'finish', () => Promise<void>>;
    };
    const source = await open({ type, url: bank.url });
    // In the second round, the DataSource has already had a transaction of ours.
    for (const balance of [100, 99]) {
      const context = new TransactionalTestContext(source);
      await context.start();
      try {
        await withdraw(source);
        await expect(run(source, withdraw)).rejects.toMatchObject({
          code: 'LOCK_USAGE',
          message: expect.stringMatching(/transaction is already open.*provideFakeLocks\(\).*empty the tables/),
        });
        await source.transaction(withdraw);
        expect(await source.query(READ)).toEqual([{ balance: balance - 2 }]);
      } finally {
        await context.finish();
      }
      expect(await bank.balances()).toEqual([balance, 100, 100]);
      await run(source, withdraw);
    }
  });
});
