// MikroORM reads rows by itself. A flush checks the versions of several entities before their UPDATE. On MySQL and MariaDB, a
// flush and an upsert also load versions, defaults and generated columns after their write.
//
// The application cannot add a lock to those reads. So where the snapshot is too old for them (see snapshot.tracker.ts), they
// get their lock here. Even a read after a write needs one: if the write has changed nothing, the snapshot keeps the old row.

import { intercept, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import type { SnapshotTracker } from '../../transaction/scope/snapshot.tracker.js';

/** The values of MikroORM's `LockMode`. */
const PESSIMISTIC_READ = 2;
const PESSIMISTIC_WRITE = 3;

/** By the transaction of Knex or Kysely. */
const snapshots = new WeakMap<object, SnapshotTracker>();

export function lockOwnReads(driver: object, transaction: object, snapshot: SnapshotTracker): void {
  snapshots.set(transaction, snapshot);
  // The driver's `findOne()` calls this method too.
  intercept(driver, 'find', findWithLock);
}

function findWithLock(args: unknown[], find: Method): unknown {
  const options = getFields(args[2]);
  if (!isOwnRead(options) || !findSnapshot(options['ctx'])?.isTooOld) return find(...args);

  // Two upserts that have ignored the same row both hold its shared lock, and would deadlock over an exclusive one.
  const followsUpsert = options['connectionType'] === 'write';
  const lockMode = followsUpsert ? PESSIMISTIC_READ : PESSIMISTIC_WRITE;
  return find(...args.with(2, { ...options, lockMode }));
}

/** The entity manager and its loader of relations, which serve the application, pass `em` or `populateWhere`. */
function isOwnRead(options: object): boolean {
  return 'fields' in options && !('em' in options) && !('populateWhere' in options);
}

/** @param context A transaction or one of its savepoints. */
function findSnapshot(context: unknown): SnapshotTracker | undefined {
  if (!context) return undefined;
  return snapshots.get(context) ?? findSnapshot(getFields(context)['parentTransaction']);
}
