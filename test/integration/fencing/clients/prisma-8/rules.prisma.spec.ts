import { currentTransaction, fencedTransaction, joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import type pg from 'pg';
import { describeFencedTransaction } from '../../../../support/fencing/rules/describe-fenced-transaction.js';
import type { SqlClient } from '../../../../support/fencing/rules/rule.js';
import { operateWithSql, useSqlDatabase } from '../../../../support/fencing/rules/sql.fixture.js';
import { createPool, openDb, read, write } from './prisma-8.fixture.js';

const database = useSqlDatabase('postgres');

/** Reads, writes and inserts on the injected client. The transaction itself, and so its raw SQL, is that of pg. */
async function open(max: number): Promise<SqlClient> {
  const pool = joinTransactions(createPool(database.url, { max }));
  const db = await openDb(pool);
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

describeFencedTransaction({ name: 'Prisma 8', database, open });
