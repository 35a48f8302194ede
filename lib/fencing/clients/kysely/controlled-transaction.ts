// Repairs the transactions of Kysely 0.29.6, which MikroORM 7.2 pins. Later versions of Kysely behave like this themselves.

import { addInterceptor, intercept } from '../../../core/util/intercept.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import type { StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';

type ControlledTransaction = Methods<'rollback', Methods<'execute'>> &
  Methods<'getExecutor', Methods<'provideConnection'>> & {
    readonly isCommitted: boolean;
    readonly isRolledBack: boolean;
  };

/** The methods that return a copy of their object, which uses the same connection. */
const EXECUTOR_COPIERS = ['withPlugin', 'withPlugins', 'withPluginAtFront', 'withoutPlugins'];
const TRANSACTION_COPIERS = [
  ...['withPlugin', 'withoutPlugins', 'withSchema'],
  ...['withTables', '$extendTables', '$omitTables', '$pickTables'],
];

/**
 * Kysely keeps the connection of a transaction whose ROLLBACK has failed. This rolls back once more
 * and hides that failure, so that Kysely returns the connection, and the pool replaces it.
 */
export async function releaseAfterFailedRollback(context: unknown): Promise<void> {
  if (!hasMethods(context, 'getExecutor', 'rollback')) return;
  const tx = context as ControlledTransaction;
  if (tx.isCommitted || tx.isRolledBack) return;
  const connection = await tx.getExecutor().provideConnection((provided: unknown) => Promise.resolve(provided));
  const undo = intercept(connection as object, 'executeQuery', async (args, send) => {
    undo();
    const [result] = await Promise.allSettled([send(...args)]);
    return result.status === 'fulfilled' ? result.value : { rows: [] };
  });
  await tx.rollback().execute().finally(undo);
}

/**
 * Makes COMMIT and ROLLBACK wait for running queries, and refuses later ones, also in savepoints. Kysely would send them
 * outside the transaction, or in that of the connection's next user. The changes stay, because these objects are not reused.
 */
export function refuseLateQueries(root: object, monitor: StatementMonitor): void {
  const running = new Set<Promise<unknown>>();
  let isEnding = false;
  const run = async (send: () => unknown): Promise<unknown> => {
    if (isEnding || monitor.isLate) throw createLateQueryError();
    const sent = Promise.resolve(send());
    running.add(sent);
    return await sent.finally(() => running.delete(sent));
  };

  // Every query builder of a transaction sends its query through that transaction's executor, or through a copy.
  const watchExecutor = (executor: object): object => {
    addInterceptor(executor, 'executeQuery', (args, send) => run(() => send(...args)));

    for (const name of EXECUTOR_COPIERS) {
      addInterceptor(executor, name, (args, copy) => watchExecutor(copy(...args) as object));
    }

    return executor;
  };

  const watch = (tx: object): object => {
    watchExecutor((tx as ControlledTransaction).getExecutor());
    for (const name of TRANSACTION_COPIERS) addInterceptor(tx, name, (args, copy) => watch(copy(...args) as object));
    // MikroORM continues with the object that a new savepoint returns. Like Knex's, it gets a link to its parent.
    const link = (savepoint: unknown) =>
      Object.defineProperty(watch(savepoint as object), 'parentTransaction', { value: tx });
    interceptCommand(tx, 'savepoint', (send) => run(send).then(link));
    for (const name of ['releaseSavepoint', 'rollbackToSavepoint']) interceptCommand(tx, name, run);
    return tx;
  };

  watch(root);

  for (const name of ['commit', 'rollback']) {
    interceptCommand(root, name, async (send) => {
      isEnding = true;
      await Promise.allSettled(running);
      return await send();
    });
  }
}

/** Intercepts a method that returns a command, which runs when its `execute()` is called. */
function interceptCommand(target: object, name: string, around: (execute: () => unknown) => unknown): void {
  addInterceptor(target, name, (args, create) => ({
    // After the transaction's end, `create` throws an error of Kysely, which must not precede our refusal.
    execute: (...options: unknown[]) => around(() => (create(...args) as Methods<'execute'>).execute(...options)),
  }));
}
