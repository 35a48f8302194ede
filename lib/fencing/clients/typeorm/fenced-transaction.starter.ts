import type { DataSource, QueryRunner } from 'typeorm';
import type { Lease } from '../../../core/lease/lease.js';
import type { LeaseSet } from '../../../core/lease/lease-set.js';
import { backOff } from '../../../sql-common/back-off.js';
import { diagnoseFenceError } from '../../check/fence.diagnosis.js';
import { getStrictMode } from '../../check/to-fencing-tokens.js';
import { recordMissingInternals } from '../../transaction/client/internals.js';
import { getErrorContext, getTimeoutMs, hasTimeLeft, listFences } from '../../transaction/transaction-leases.js';
import type { EngineAdapter } from './engine.adapter.js';
import { createFencingCheck } from './fencing-check.js';
import { connectFromPool } from './pool.js';
import { checkCacheInternals } from './query-cache.js';
import { checkFencingInternals } from './runner.inspection.js';
import { beginTransaction, type FencedTransactionOptions, type OpenTransaction } from './transaction.js';

/**
 * Begins a transaction and runs the fencing check as its first step. An attempt that conflicts with another transaction
 * is rolled back and retried while the lease is held. The user's callback runs afterwards, so it is never retried.
 *
 * @throws the error of the last attempt
 */
export async function beginFencedTransaction(
  source: DataSource,
  adapter: EngineAdapter,
  lease: Lease | LeaseSet,
  options: FencedTransactionOptions,
): Promise<OpenTransaction> {
  const { engine, canShareBegin: sendsOpening } = adapter;
  const mayWait = (): boolean => hasTimeLeft(lease);
  const connect = (runner: QueryRunner) => connectFromPool(runner, mayWait, getErrorContext(lease));

  const inspect = (runner: QueryRunner): void => {
    recordMissingInternals(source, () => {
      checkFencingInternals(runner);
      checkCacheInternals(source);
    });
    getStrictMode(lease)?.checkFindings(source);
  };

  for (let attempt = 1; ; attempt++) {
    const fences = listFences(lease, options.tick);
    const { raise, restore } = createFencingCheck(adapter, options, getTimeoutMs(lease));
    const check = (runner: QueryRunner, opening: readonly string[] = []) => raise(runner, fences, opening);
    const lockAndCheck = (runner: QueryRunner) => adapter.acquireWriteLock(mayWait).then(() => check(runner));

    try {
      return await beginTransaction(
        source,
        // SQLite does not use the pool. Its dedicated connection is already open.
        engine === 'sqlite'
          ? { fencedOn: engine, inspect, afterBegin: lockAndCheck }
          : {
              fencedOn: engine,
              inspect,
              afterBegin: check,
              connect,
              isolation: options.isolation,
              sendsOpening,
              restore,
            },
      );
    } catch (error) {
      // On SQLite, the attempt has already waited for the write lock, and no conflict is possible once that lock is held.
      if (engine === 'sqlite' || diagnoseFenceError(engine, error).kind !== 'conflict' || !mayWait()) throw error;
    }

    await backOff(attempt);
  }
}
