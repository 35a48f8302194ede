import type { ClientSession } from 'mongodb';
import { LockUsageError } from '../../../core/contract/errors.js';
import { intercept } from '../../../core/util/intercept.js';
import { isLateTask } from './late-operations.js';

const NO_SUCH_TRANSACTION = 251;
/** A failover also aborts a transaction, but not this often. The driver's own limit is two minutes. */
const MAX_ABORTED_RUNS = 10;

const abortedSessions = new WeakSet<ClientSession>();

/**
 * Returns a function for each run of one transaction's callback. It throws if the callback keeps catching an error that
 * aborts the transaction, after which the driver starts again. If the callback aborts it, later writes roll back too.
 */
export function createAbortCheck(): <T>(session: ClientSession, work: () => Promise<T>) => Promise<T> {
  let abortedRuns = 0;
  return async (session, work) => {
    if (abortedRuns >= MAX_ABORTED_RUNS) throw createAbortedError();
    abortedSessions.delete(session);
    const undoAbort = intercept(session, 'abortTransaction', async ([options], abort) => {
      // For a task of an earlier run, `abort` rejects.
      if (!isLateTask(session)) abortedSessions.add(session);
      await abort(options);
      // Outside a transaction, the callback's later writes would commit.
      session.startTransaction();
    });
    // The transaction that follows an abort has neither the earlier writes nor the fencing check.
    const undoCommit = intercept(session, 'commitTransaction', (args, commit) =>
      abortedSessions.has(session) ? Promise.reject(createAbortedError()) : commit(...args),
    );
    try {
      const result = await work().finally(undoAbort).finally(undoCommit);
      if (abortedSessions.has(session) && session.inTransaction()) await session.abortTransaction();
      abortedRuns++; // Another run follows only if the commit finds the transaction aborted.
      return result;
    } catch (error) {
      if ((Object(error) as { code?: unknown }).code === NO_SUCH_TRANSACTION) abortedRuns++;
      throw error;
    }
  };
}

/** @throws LockUsageError if the running callback has called `abortTransaction()`, which the driver reports as success */
export function assertNotAborted(session: ClientSession): void {
  if (abortedSessions.has(session)) throw createAbortedError();
}

function createAbortedError(): LockUsageError {
  return new LockUsageError(
    'The fenced transaction cannot commit. Its callback called abortTransaction(), or caught a database error that aborts the ' +
      'transaction, such as a duplicate key. Let such errors propagate, and throw an error to roll back.',
  );
}
