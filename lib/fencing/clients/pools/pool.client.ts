import type { EventEmitter } from 'node:events';
import { createConnectionView } from './connection.view.js';
import { WATCH, type Watch } from '../../transaction/statement.monitor.js';
import { asClient, hasMethods, type Methods } from '../../transaction/transaction-client.js';
import type { TransactionClient, TransactionOf, WithMethods } from '../../transaction/transaction-client.js';

type Connection = Methods<'query'> & Methods<'release' | 'destroy', void>;

/** Connects fenced transactions to a `Pool` of `pg`. */
export function pgTransactions<Client extends WithMethods<'connect'> & { readonly totalCount: number }>(
  pool: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient<'connect', Promise<Connection>>(isPgPool(pool) && pool, 'a Pool of pg', 'connect');
  ignoreConnectionErrors(pool);
  return createPoolClient(
    client,
    () => client.connect(),
    (connection) => connection.release(true),
  );
}

/** Connects fenced transactions to a pool of `mysql2/promise`. */
export function mysql2Transactions<Client extends { getConnection(): Promise<unknown> }>(
  pool: Client,
): TransactionClient<TransactionOf<Client>> {
  // Only the pool of the callback API has the method `promise`.
  const promisePool = !hasMethods(pool, 'promise') && pool;
  const client = asClient<'getConnection', Promise<Connection>>(
    promisePool,
    'a pool of mysql2/promise',
    'getConnection',
  );
  return createPoolClient(
    client,
    () => client.getConnection(),
    (connection) => connection.destroy(),
  );
}

function createPoolClient<Tx>(
  client: object,
  connect: () => Promise<Connection>,
  destroy: (connection: Connection) => void,
): TransactionClient<Tx> {
  return {
    client,
    async transaction(work) {
      const connection = await connect();
      try {
        await connection.query('BEGIN');
        await work(connection as Tx);
        await connection.query('COMMIT');
        connection.release();
      } catch (error) {
        await connection.query('ROLLBACK').then(
          () => connection.release(),
          () => destroy(connection),
        );
        throw error;
      }
    },
    query: (tx, sql) => (tx as Connection).query(sql),
    ...{ [WATCH]: watchConnection },
  };
}

const watchConnection: Watch = (connection, monitor) =>
  createConnectionView(connection, monitor, { getConnection: (tx) => tx, isSharedWithClient: false });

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

function isPgPool(pool: unknown): pool is EventEmitter {
  return hasMethods(pool, 'on') && 'totalCount' in (pool as object);
}
