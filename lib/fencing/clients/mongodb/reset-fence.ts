import { toStoreKey } from '../../../core/contract/key.js';
import { assertKnownOptions } from '../../../core/contract/option-checks.js';
import { validateBackendKind } from '../../check/parse-fencing-token.js';
import { getDb, type MongodbDatabase, type MongooseConnection } from './database.js';
import { type FenceCollectionOptions, getFenceCollection } from './fence.collection.js';

/**
 * Resets the stored fencing token of a key in the fence collection. Call it after every process has switched the key to
 * another kind of backend. The reset waits for any transaction that has already passed the fencing check. Afterwards,
 * the check accepts only tokens of the new kind.
 *
 * @param resource The full key, including the namespace (`lease.storeKey`).
 * @param backend The backend kind to accept from now on (`lease.backend`).
 * @throws LockKeyError, LockUsageError or LockOptionsError if an argument is invalid. Driver errors are rethrown
 * unchanged.
 */
export async function resetFence(
  resource: string,
  backend: string,
  database: MongodbDatabase | MongooseConnection,
  options: FenceCollectionOptions = {},
): Promise<void> {
  assertKnownOptions(options, ['collection']);
  await getFenceCollection(await getDb(database), options).updateOne(
    { _id: toStoreKey('', resource) },
    { $set: { backend: validateBackendKind(backend), token: 0n }, $inc: { raised: 1 } },
    { upsert: true, writeConcern: { w: 'majority' } },
  );
}
