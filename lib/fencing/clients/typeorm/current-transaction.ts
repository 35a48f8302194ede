// Keeps the TypeORM transactions of `fencedTransaction()` and `plainTransaction()` in the async context. Code has
// "another caller" than a transaction if it runs in `detached()`, or in an event handler that nobody waits for.

import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { LockUsageError } from '../../../core/contract/errors.js';
import type { Lease } from '../../../core/lease/lease.js';
import type { LeaseSet } from '../../../core/lease/lease-set.js';
import { refuseInnerCall } from '../../transaction/refused-call.js';
import {
  adviseOnMissingTransaction,
  describeOpenTransaction,
  encloses,
  isInherited,
  type TransactionScope,
  TransactionScopes,
} from '../../transaction/scope/transaction-scopes.js';
import type { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { getDataSource, unwrapDataSource } from './data-source.js';

/** A scope has the application's DataSource, even if the transaction runs on the dedicated SQLite connection. */
const scopes = new TransactionScopes<DataSource, EntityManager>();

/** Runs `work` with `manager` as the current transaction of its async context. */
export function runInTransactionScope<T>(
  dataSource: DataSource,
  manager: EntityManager,
  work: (manager: EntityManager) => Promise<T>,
  unit?: UnitOfWork,
): Promise<T> {
  return scopes.run(dataSource, manager, () => work(manager), unit);
}

/**
 * Test helper that makes {@link currentTransaction} return `manager` while `work` runs. It does not start a
 * transaction. Pass the manager of a test database, or a mock. Callbacks of `afterCommit()` run if `work` resolves.
 */
export function insideTransaction<T>(manager: EntityManager, work: () => Promise<T>): Promise<T> {
  return scopes.pretend(getDataSource(manager), manager, work);
}

/**
 * Returns the EntityManager of the innermost `fencedTransaction()` or `plainTransaction()` in the current async
 * context.
 *
 * @throws LockUsageError if no such transaction is open
 */
export function currentTransaction(): EntityManager {
  const manager = findCurrentTransaction();
  if (manager) return manager;
  const fix =
    'Call it from a method with `transaction: true`, or from the callback of fencedTransaction() or plainTransaction(), in the same async context.';
  throw new LockUsageError(`currentTransaction() found no open transaction. ${adviseOnMissingTransaction(fix)}`);
}

/** Like {@link currentTransaction}, but returns `undefined` if no transaction is open. */
export function findCurrentTransaction(): EntityManager | undefined {
  return scopes.findOpen()?.tx;
}

/** Returns the innermost transaction of this DataSource around the calling code, even if it has ended. */
export function findTransactionScope(dataSource: DataSource): TransactionScope<DataSource, EntityManager> | undefined {
  return scopes.find(({ client }) => client === dataSource);
}

/** Returns the manager of the open transaction on this DataSource, unless that belongs to another caller. */
export function findOwnTransaction(dataSource: DataSource): EntityManager | undefined {
  return scopes.findOpen((scope) => scope.client === dataSource && !isInherited(scope))?.tx;
}

/** Whether the calling code was started inside a transaction that is still open, even one of another caller. */
export function hasEnclosingTransaction(): boolean {
  return scopes.listOpen().length > 0;
}

/** Whether the calling code is the transaction callback for `runner`, or a task that it has started. */
export function isInCallback(runner: QueryRunner): boolean {
  return scopes.find(({ tx }) => tx?.queryRunner === runner) !== undefined;
}

/** @throws LockUsageError if a transaction of this DataSource is already open in the current async context */
export function assertNoOpenTransaction(dataSource: DataSource, lease?: Lease | LeaseSet): void {
  // The typeorm-transactional package exposes its current transaction through `dataSource.manager`.
  const { queryRunner } = dataSource.manager;
  const unwrapped = unwrapDataSource(dataSource);
  // On SQLite, the transaction's manager belongs to the dedicated DataSource, so compare both.
  const open = scopes
    .listOpen()
    .filter(({ client, tx }) => client === unwrapped || (tx && getDataSource(tx)) === unwrapped);
  // SQLite runs one transaction at a time, so two callers could wait for each other forever.
  const isIndependent = open.every((scope) => !encloses(scope, lease) && unwrapped.options.type !== 'better-sqlite3');
  if (isIndependent && queryRunner?.isTransactionActive !== true) return;
  throw refuseInnerCall(describeOpenTransaction('DataSource'));
}
