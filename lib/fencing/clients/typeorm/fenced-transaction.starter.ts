import type { DataSource, QueryRunner } from 'typeorm';
import type { Lease } from '../../../core/lease/lease.js';
import type { LeaseSet } from '../../../core/lease/lease-set.js';
import { backOff } from '../../../sql-common/back-off.js';
import { diagnoseFenceError } from '../../check/fence.diagnosis.js';
import { getErrorContext, getTimeoutMs, hasTimeLeft, listFences } from '../../transaction/transaction-leases.js';
import type { EngineAdapter } from './engine.adapter.js';
import { createFencingCheck } from './fencing-check.js';
import { connectFromPool } from './pool.js';
import { beginTransaction, type FencedTransactionOptions, type OpenTransaction } from './transaction.js';

interface OpenFencedTransaction extends OpenTransaction {
  /** The lock wait and idle timeout that was requested from the server for this transaction. */
  readonly timeoutMs: number;
}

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
): Promise<OpenFencedTransaction> {
  const { engine } = adapter;
  const mayWait = (): boolean => hasTimeLeft(lease);
  const connect = (runner: QueryRunner): Promise<void> => connectFromPool(runner, mayWait, getErrorContext(lease));
  for (let attempt = 1; ; attempt++) {
    const fences = listFences(lease, options.tick);
    const timeoutMs = getTimeoutMs(lease);
    const { raise, restore, ...check } = createFencingCheck(adapter, options, timeoutMs);
    const sendsOpening = check.sendsOpening && !adapter.needsSeparateBegin;
    const afterBegin = async (runner: QueryRunner, opening: readonly string[]): Promise<void> => {
      await adapter.acquireWriteLock(mayWait);
      await raise(runner, fences, opening);
      await adapter.detectProxy?.(runner);
    };
    try {
      // SQLite does not use the pool. Its dedicated connection is already open.
      const pooled = engine === 'sqlite' ? {} : { connect, isolation: options.isolation };
      return { ...(await beginTransaction(source, { afterBegin, sendsOpening, restore, ...pooled })), timeoutMs };
    } catch (error) {
      // On SQLite, the attempt has already waited for the write lock, and no conflict is possible once that lock is held.
      if (engine === 'sqlite' || diagnoseFenceError(engine, error).kind !== 'conflict' || !mayWait()) throw error;
    }
    await backOff(attempt);
  }
}
