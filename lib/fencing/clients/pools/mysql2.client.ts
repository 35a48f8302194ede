import { getFields } from '../../check/result-rows.js';
import {
  asClient,
  hasMethods,
  type TransactionClient,
  type TransactionOf,
} from '../../transaction/client/transaction-client.js';
import { USE_DETACHED } from '../outside-write.check.js';
import { createPoolClient, type PooledConnection } from './pool.client.js';
import { findDriverPool } from './pool.watcher.js';

/** With `sql_mode=ORACLE`, and inside a compound statement, the word BEGIN starts a block. */
const BEGIN = 'START TRANSACTION';

/**
 * Connects fenced transactions to a pool of `mysql2/promise`. Parallel and late queries, `release()`, and the view of the
 * connection behave as described for `pgTransactions()`.
 *
 * The connection returns to the pool after the call has returned, unless the pool has `waitForConnections: false` or a
 * `queueLimit`. If the connection is lost in the meantime, `pool.end()` can reject.
 */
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
  const { waitForConnections, queueLimit } = getFields(getFields(getFields(pool)['pool'])['config']);
  return createPoolClient(client, {
    pool: findDriverPool(client) ?? client,
    advice: `Send all reads and writes through currentTransaction(pool). ${USE_DETACHED}`,
    connect: () => client.getConnection(),
    destroy: (connection) => connection.destroy(),
    beginSql: BEGIN,
    begin: (_, statements, send) => send([BEGIN, ...statements]),
    limitsWaiting: waitForConnections !== true || queueLimit !== 0,
  });
}
