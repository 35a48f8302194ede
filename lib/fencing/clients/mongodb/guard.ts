import type { ClientSession } from 'mongodb';
import { LockUsageError } from '../../../core/contract/errors.js';
import { assertKnownOptions } from '../../../core/contract/option-checks.js';
import { type Fence, toFencingTokens } from '../../check/to-fencing-tokens.js';
import { getDb, type MongodbDatabase, type MongodbSession, type MongooseConnection } from './database.js';
import { createFenceCollection, type FenceCheckOptions, getFenceCollection, raiseFences } from './fence.collection.js';
import { explainMissingTransactions } from './transaction.errors.js';

/**
 * Runs the fencing check inside your own MongoDB transaction: throws if a newer lock holder has already written. This
 * function is unrelated to NestJS guards.
 *
 * Call it **first** in the transaction, so that a conflict is found before your work runs. Driver errors are rethrown
 * unchanged, so `withTransaction()` retries a write conflict as usual. Unlike `fencedTransaction()`, this function does
 * not limit those retries. Commit with the write concern `majority`, so that a failover cannot undo the check.
 *
 * @param fence A lease, a lease set, or tokens from `parseFencingToken()`.
 * @param database The database of the fence collection. All writers of a resource must use the same one.
 * @throws StaleTokenError if a newer holder has written, or the tick is already committed. Abort the transaction.
 * @throws LockLostError if a lease has been lost. Nothing is sent in that case.
 * @throws LockUsageError if the session has no open transaction, the server is standalone, `fence` is invalid, or the
 * key is fenced by tokens from a different kind of backend
 * @throws LockOptionsError if an option is unknown or invalid
 */
export async function guard(
  fence: Fence,
  database: MongodbDatabase | MongooseConnection,
  session: MongodbSession,
  options: FenceCheckOptions = {},
): Promise<void> {
  assertKnownOptions(options, ['collection', 'tick']);
  const db = await getDb(database);
  const collection = getFenceCollection(db, options);

  if ((Object(session) as Partial<MongodbSession>).inTransaction?.() !== true) {
    throw new LockUsageError(
      'guard() needs a session with an open transaction, because the check protects only that transaction. Call it inside withTransaction(), or use fencedUpdate().',
    );
  }

  const fences = toFencingTokens(fence, options.tick);

  try {
    await createFenceCollection(db, collection);
    await raiseFences(collection, fences, session as ClientSession);
  } catch (error) {
    throw explainMissingTransactions(error) ?? error;
  }
}
