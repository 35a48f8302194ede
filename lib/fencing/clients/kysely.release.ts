import { intercept } from '../intercept.js';
import { hasMethods, type Methods } from './transaction-client.js';

type ControlledTransaction = Methods<'rollback', Methods<'execute'>> &
  Methods<'getExecutor', Methods<'provideConnection'>> & {
    readonly isCommitted: boolean;
    readonly isRolledBack: boolean;
  };

/**
 * Kysely 0.29.6, which MikroORM 7.2 pins, keeps the connection of a transaction whose ROLLBACK has failed. This rolls back
 * once more and hides that failure, so that Kysely returns the connection, and the pool replaces it.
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
