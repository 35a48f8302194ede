import { drizzle } from 'drizzle-orm/node-postgres';
import { joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import pg from 'pg';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { describeJoinedHost } from './describe-joined-host.js';

const bank = useBank('postgres');
const pools: pg.Pool[] = [];

afterEach(() => Promise.all(pools.splice(0).map((pool) => pool.end())));

async function open(isJoined: boolean) {
  const { TransactionalAdapterDrizzleOrm } = await import('@nestjs-cls/transactional-adapter-drizzle-orm');
  const original = new pg.Pool({ connectionString: bank.url });
  pools.push(original);
  const pool = isJoined ? joinTransactions(original) : original;
  const adapter = new TransactionalAdapterDrizzleOrm({ drizzleInstanceToken: 'db' });
  return { client: drizzle(pool), transactions: pgTransactions(pool), adapter };
}

describe('nestjs-cls with Drizzle on a pool', () => {
  describeJoinedHost(bank, open, (db) => db.execute('UPDATE accounts SET balance = balance + 1 WHERE id = 1'));
});
