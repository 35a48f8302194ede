import { type WatchedTransaction, withHooks } from '../../transaction/client-adapter.js';
import type { StatementMonitor } from '../../transaction/statement.monitor.js';
import type { Methods, TransactionClient } from '../../transaction/transaction-client.js';
import { createConnectionView } from './connection.view.js';

export type PooledConnection = Methods<'query'> & Methods<'release' | 'destroy', void>;

export function createPoolClient<Tx>(
  client: object,
  begin: string,
  connect: () => Promise<PooledConnection>,
  destroy: (connection: PooledConnection) => void,
): TransactionClient<Tx> {
  const transactions: TransactionClient<Tx> = {
    client,
    async transaction(work) {
      const connection = await connect();
      try {
        await connection.query(begin);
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
    query: (tx, sql) => (tx as PooledConnection).query(sql),
  };
  return withHooks(transactions, { watch, findConnection: (tx) => tx });
}

function watch(connection: object, monitor: StatementMonitor): WatchedTransaction {
  return { view: createConnectionView(connection, monitor, { getConnection: (tx) => tx, isSharedWithClient: false }) };
}
