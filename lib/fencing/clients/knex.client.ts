import { markCallUntraceable } from '../../core/call/unawaited-join.js';
import { type WatchedTransaction, withHooks } from '../transaction/client-adapter.js';
import type { StatementMonitor } from '../transaction/statement.monitor.js';
import {
  asClient,
  type Methods,
  type TransactionClient,
  type TransactionOf,
  type WithMethods,
} from '../transaction/transaction-client.js';

/** Connects fenced transactions to Knex. */
export function knexTransactions<Client extends WithMethods<'transaction' | 'raw'>>(
  knex: Client,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient(knex, 'a Knex instance', 'transaction', 'raw');
  const transactions: TransactionClient<TransactionOf<Client>> = {
    client,
    transaction: (work) => client.transaction(work),
    query(tx, sql) {
      // Knex reports the end of a transaction through callbacks, so awaited nested calls would look unawaited.
      markCallUntraceable();
      return (tx as Methods<'raw'>).raw(sql);
    },
  };
  return withHooks(transactions, { watch: watchKnex });
}

export async function watchKnex(tx: object, monitor: StatementMonitor): Promise<WatchedTransaction> {
  const { client } = tx as { client?: Methods<'acquireConnection'> & { transacting?: boolean } };
  // The client of a transaction returns that transaction's connection, without taking one from the pool.
  if (client?.transacting) monitor.watchConnection(await client.acquireConnection(), 'query', 'execute');
  return {};
}
