// MikroORM reads rows by itself. A flush checks the versions of several entities before their UPDATE. On MySQL and MariaDB, a
// flush and an upsert also load versions, defaults and generated columns after their write.
//
// The application cannot add a lock to those reads. So where the snapshot is too old for them (see snapshot.tracker.ts), they
// get their lock here. A read after an UPDATE or an upsert needs one: if that write has changed nothing, the snapshot keeps the
// old row. A read after an INSERT needs none.

import { addInterceptor, intercept, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import type { Methods } from '../../transaction/client/transaction-client.js';
import { explainDeadlock, recordAddedLock } from '../../transaction/scope/added-locks.js';
import { readInsertedRows, type SnapshotTracker } from '../../transaction/scope/snapshot.tracker.js';

type Manager = Methods<'getDriver', Methods<'getConnection', object>> &
  Methods<'getUnitOfWork', Methods<'getChangeSetPersister', object>>;

/** The values of MikroORM's `LockMode`. */
const PESSIMISTIC_READ = 2;
const PESSIMISTIC_WRITE = 3;

/** By the transaction of Knex or Kysely. */
const snapshots = new WeakMap<object, SnapshotTracker>();
const watchedDrivers = new WeakSet<object>();

export function lockOwnReads(em: Manager, transaction: object, snapshot: SnapshotTracker): void {
  snapshots.set(transaction, snapshot);
  const driver = em.getDriver();
  if (watchedDrivers.has(driver)) return;
  watchedDrivers.add(driver);

  // The driver's `findOne()` calls this method too.
  intercept(driver, 'find', findWithLock);
  addInterceptor(driver.getConnection('write'), 'execute', watchForDeadlock);
  // This method sends the INSERT and its reload, and calls no hook.
  const persisters = Object.getPrototypeOf(em.getUnitOfWork(false).getChangeSetPersister()) as object;
  intercept(persisters, 'executeInserts', (args, insert) => readInsertedRows(() => insert(...args)));
}

function findWithLock(args: unknown[], find: Method): unknown {
  const options = getFields(args[2]);
  const snapshot = findSnapshot(options['ctx']);
  if (!isOwnRead(options) || !snapshot?.isTooOld) return find(...args);

  recordAddedLock(snapshot);
  // Two upserts that have ignored the same row both hold its shared lock, and would deadlock over an exclusive one.
  const followsUpsert = options['connectionType'] === 'write';
  const lockMode = followsUpsert ? PESSIMISTIC_READ : PESSIMISTIC_WRITE;
  return find(...args.with(2, { ...options, lockMode }));
}

async function watchForDeadlock(args: unknown[], execute: Method): Promise<unknown> {
  try {
    return await execute(...args);
  } catch (error) {
    explainDeadlock(findSnapshot(args[3]), error);
    throw error;
  }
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
