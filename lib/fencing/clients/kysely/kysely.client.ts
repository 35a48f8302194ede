import { LockOptionsError } from '../../../core/contract/errors.js';
import { type WatchedTransaction, withHooks } from '../../transaction/client-adapter.js';
import type { StatementMonitor } from '../../transaction/statement.monitor.js';
import {
  asClient,
  type Methods,
  type TransactionClient,
  type TransactionOf,
  type WithMethods,
} from '../../transaction/transaction-client.js';
import { ignoreConnectionErrors } from '../pools/pg.client.js';
import { warnAboutPostgresJs3 } from '../postgres-js.js';

/**
 * Connects fenced transactions to Kysely.
 *
 * @param pool The pool of its dialect, or the `sql` of `postgres`. A `pg` pool gets a listener, without which a server
 * timeout ends the process.
 */
export function kyselyTransactions<Client extends WithMethods<'transaction' | 'executeQuery'>>(
  db: Client,
  pool: object,
): TransactionClient<TransactionOf<Client>> {
  const client = asClient<'transaction' | 'executeQuery', Methods<'execute'>>(db, 'a Kysely instance', 'executeQuery');
  if (Object(pool) !== pool) throw new LockOptionsError('transactions', "needs Kysely's pool as the second argument.");
  warnAboutPostgresJs3(pool);
  ignoreConnectionErrors(pool);
  const transactions: TransactionClient<TransactionOf<Client>> = {
    client,
    transaction: (work) => client.transaction().execute(work),
    query(tx, sql) {
      const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
      return (tx as Methods<'executeQuery'>).executeQuery({ sql, parameters: [], query, queryId: { queryId: sql } });
    },
  };
  return withHooks(transactions, { watch: watchKysely });
}

export async function watchKysely(tx: object, monitor: StatementMonitor): Promise<WatchedTransaction> {
  const executor = (tx as Partial<Methods<'getExecutor', Methods<'provideConnection'>>>).getExecutor?.();
  const connection = await executor?.provideConnection((provided: unknown) => Promise.resolve(provided));
  monitor.watchConnection(connection, 'executeQuery', 'streamQuery');
  return {};
}
