// The fence collection has one document per key. A transaction passes the fencing check by storing its token in that
// document. MongoDB lets only one open transaction modify a document, and rejects a transaction whose snapshot is older
// than the last change. Fenced transactions on one key therefore commit one at a time, in the order of their tokens.

import type { ClientSession, Collection, Db, MongoClient } from 'mongodb';
import { LockUsageError } from '../../../core/contract/errors.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { describeBackendMismatch } from '../../check/raise-fences.js';
import { validateCollectionName } from './collection-name.js';
import { rejectStaleToken } from '../../check/stale-token.js';

interface FenceDocument {
  _id: string;
  backend: string;
  token: bigint;
  /**
   * Incremented by every check. MongoDB skips an update that changes nothing, so without this counter a repeated token
   * would not lock the document, and an old holder could commit after a newer one.
   */
  raised: number;
}

export type FenceCollection = Collection<FenceDocument>;

/** The location of the fence collection. */
export interface FenceCollectionOptions {
  /** The name of the fence collection. Defaults to `nestjs_locked_fences`. It is created on first use. */
  readonly collection?: string | undefined;
}

/** Options of `guard()` and `fencedTransaction()` for MongoDB. */
export interface FenceCheckOptions extends FenceCollectionOptions {
  /**
   * The value of `currentTick()` in a job with `once: 'tick'`. Only one transaction per tick can commit, so the job
   * takes effect exactly once, even if its process dies right after the commit.
   */
  readonly tick?: Date | undefined;
}

export function getFenceCollection(db: Db, { collection }: FenceCollectionOptions): FenceCollection {
  return db.collection(validateCollectionName(collection ?? 'nestjs_locked_fences'));
}

const NAMESPACE_EXISTS = 48;
const createdCollections = new WeakMap<MongoClient, Set<string>>();

/** Creates the collection once per client, outside the transaction: one that writes to several shards cannot do so. */
export async function createFenceCollection(db: Db, { namespace, collectionName }: FenceCollection): Promise<void> {
  const created = createdCollections.get(db.client) ?? new Set();
  if (created.has(namespace)) return;

  try {
    await db.createCollection(collectionName);
  } catch (error) {
    const code = Number((error as { code?: unknown }).code);
    if (Number.isNaN(code)) throw error;
    // After a refusal by the server, such as a step-down, the fencing check either works or reports the problem.
    if (code !== NAMESPACE_EXISTS) return;
  }

  createdCollections.set(db.client, created.add(namespace));
}

/**
 * Runs the fencing check for each token, in the session's transaction.
 *
 * @throws StaleTokenError if a document stores a higher token
 * @throws LockUsageError if a document belongs to a different kind of backend
 */
export async function raiseFences(
  collection: FenceCollection,
  fences: readonly FencingToken[],
  session: ClientSession,
): Promise<void> {
  for (const { storeKey: _id, backend, token } of fences) {
    const { matchedCount } = await collection.updateOne(
      { _id, backend, token: { $lte: token } },
      { $set: { token }, $inc: { raised: 1 } },
      { session },
    );
    if (matchedCount > 0) continue;

    // This read sees the same snapshot as the update, so it explains why the update matched nothing.
    const stored = await collection.findOne({ _id }, { session });
    if (stored?.backend === backend) throw rejectStaleToken({ storeKey: _id, backend, token });

    if (stored) throw new LockUsageError(describeBackendMismatch(backend), { key: _id, backend });

    await collection.insertOne({ _id, backend, token, raised: 1 }, { session });
  }
}
