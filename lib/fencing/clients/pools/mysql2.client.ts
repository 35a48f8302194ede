import {
  asClient,
  hasMethods,
  type TransactionClient,
  type TransactionOf,
} from '../../transaction/transaction-client.js';
import { createPoolClient, type PooledConnection } from './pool.client.js';

/** Connects fenced transactions to a pool of `mysql2/promise`. */
export function mysql2Transactions<Client extends { getConnection(): Promise<unknown> }>(
  pool: Client,
): TransactionClient<TransactionOf<Client>> {
  // Only the pool of the callback API has the method `promise`.
  const promisePool = !hasMethods(pool, 'promise') && pool;
  const client = asClient<'getConnection', Promise<PooledConnection>>(
    promisePool,
    'a pool of mysql2/promise',
    'getConnection',
  );
  return createPoolClient(
    client,
    // With `sql_mode=ORACLE`, BEGIN starts a compound statement.
    'START TRANSACTION',
    () => client.getConnection(),
    (connection) => connection.destroy(),
  );
}
