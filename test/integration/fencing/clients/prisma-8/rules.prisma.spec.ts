import { currentTransaction, fencedTransaction, joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import type pg from 'pg';
import {
  describeFencedTransaction,
  describeInjectedWrites,
} from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import type { SqlClient } from '../../../../support/fencing/rules/rule.js';
import { operateWithSql, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';
import { createDb, createPool, type Db, openDb, read, write } from './prisma-8.fixture.js';

const database = useSqlDatabase('postgres');

/** Reads, writes and inserts on the injected client. The transaction itself, and so its raw SQL, is that of pg. */
function createClient(pool: pg.Pool, db: Db): SqlClient {
  const transactions = pgTransactions(pool);
  return {
    ...operateWithSql((tx, sql) => (tx as pg.PoolClient).query(sql)),
    module: { options: { transactions } },
    transact: (held, work, options = {}) => fencedTransaction(transactions, held, options, work),
    transactUnfenced: async (work) => await transactions.transaction(work),
    current: () => currentTransaction(pool),
    read: (id) => read(db, id),
    write: (id, balance) => write(db, id, balance),
    insert: (_tx, id) => db.orm.public.Account.create({ id, balance: 0 }),
    close: () => pool.end(),
  };
}

describeFencedTransaction({
  name: 'Prisma 8',
  database,
  async open(max) {
    const pool = joinTransactions(createPool(database.url, { max }));
    return createClient(pool, await openDb(pool));
  },
});

describeInjectedWrites({
  name: 'Prisma 8 and a plain pool',
  database,
  async open(max) {
    const pool = createPool(database.url, { max });
    return createClient(pool, createDb({ pg: pool }));
  },
});
