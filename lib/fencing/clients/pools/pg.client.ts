import type { EventEmitter } from 'node:events';
import type { Send } from '../../transaction/dialect/dialects.js';
import { isDirectPostgres } from '../../transaction/dialect/proxy.detector.js';
import {
  asClient,
  hasMethods,
  type TransactionClient,
  type TransactionOf,
  type WithMethods,
} from '../../transaction/client/transaction-client.js';
import { USE_DETACHED } from '../outside-write.check.js';
import { unwrapPool } from './joined.pool.js';
import { createPoolClient, type PooledConnection } from './pool.client.js';

const ADVICE = `Use only the pool that joinTransactions(pool) returns, or send all reads and writes through currentTransaction(pool). ${USE_DETACHED}`;

/**
 * Connects fenced transactions to a `Pool` of `pg`, whose connections get an `error` listener.
 *
 * A fenced transaction has one connection. Parallel queries on it run one at a time, in the order of their calls, and
 * COMMIT or ROLLBACK follows the last of them. `release()` has no effect on `currentTransaction()`.
 *
 * The method gets a view of the connection, which is a different object. A `WeakMap` whose keys are the pool's
 * connections therefore does not contain it.
 *
 * Await every query. One that is sent on the transaction after its end is refused. If `strict` allows it, a query after
 * a commit runs unfenced and in order, in its own transaction. Late transaction control, `SET`, cursors and streams are
 * always refused.
 */
export function pgTransactions<Client extends WithMethods<'connect'> & { readonly totalCount: number }>(
  pool: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient<'connect', Promise<PooledConnection>>(isPgPool(pool) && pool, 'a Pool of pg', 'connect');
  ignoreConnectionErrors(pool);
  return createPoolClient(client, {
    pool: unwrapPool(client),
    advice: ADVICE,
    connect: () => unwrapPool(client).connect(),
    destroy: (connection) => connection.release(true),
    beginSql: 'BEGIN',
    begin: (connection, statements, send) => begin(pool, connection, statements, send),
  });
}

/** Some test libraries keep a transaction open, and replace each BEGIN with a savepoint. */
async function begin(pool: object, connection: object, statements: readonly string[], send: Send): Promise<unknown> {
  const isInTransaction = (connection as { getTransactionStatus?(): unknown }).getTransactionStatus?.() === 'T';
  if (isInTransaction || !(await isDirectPostgres(pool, connection))) return await send(['BEGIN', ...statements]);
  const results = await send([['BEGIN', ...statements].join('; ')]);
  // A single result means that such a library has replaced the whole message.
  return Array.isArray(results) ? results.at(-1) : await send(statements);
}

/**
 * When the server closes a connection that is checked out of a pg pool, the connection emits an `error` event, which
 * ends the process if nothing listens. The event can be ignored, because the connection's queries fail as well.
 */
export function ignoreConnectionErrors(pool: unknown): void {
  if (isPgPool(pool)) pool.off('acquire', addErrorListener).on('acquire', addErrorListener);
}

function addErrorListener(connection: EventEmitter): void {
  connection.off('error', ignore).on('error', ignore);
}

const ignore = (): void => undefined;

export function isPgPool(pool: unknown): pool is EventEmitter {
  return hasMethods(pool, 'on') && 'totalCount' in (pool as object);
}
