// The driver accepts a session's operations until the session ends. One that the callback did not await could therefore
// run after an abort, outside any transaction, or in the transaction of the callback's next run.

import { AsyncLocalStorage } from 'node:async_hooks';
import type { ClientSession } from 'mongodb';
import { intercept } from '../intercept.js';
import { createLateQueryError } from '../transaction.errors.js';
import { warnAtCallSite } from '../warn-at-call-site.js';

/** One run of a transaction's callback. */
interface Run {
  readonly session: ClientSession;
  hasEnded: boolean;
}

const runs = new AsyncLocalStorage<readonly Run[]>();
const latestRuns = new WeakMap<ClientSession, Run>();

/**
 * Call this first in each of the session's transactions.
 *
 * @returns a function that runs the callback. For the tasks that it leaves running, the session ends with this transaction.
 */
export function startRun(session: ClientSession): <T>(work: () => Promise<T>) => Promise<T> {
  if (!latestRuns.has(session)) refuseLateUse(session);
  const run = { session, hasEnded: false };
  latestRuns.set(session, run);
  return async (work) => {
    const enclosing = (runs.getStore() ?? []).filter(({ hasEnded }) => !hasEnded);
    try {
      return await runs.run([...enclosing, run], work);
    } finally {
      run.hasEnded = true;
    }
  };
}

function refuseLateUse(session: ClientSession): void {
  const findRun = (): Run | undefined => runs.getStore()?.find((run) => run.session === session);
  intercept(session, ['startTransaction', 'commitTransaction', 'abortTransaction', 'endSession'], (_, method) => {
    const run = findRun();
    if (run?.hasEnded) throw createLateQueryError();
    if (run && method === 'commitTransaction') {
      warnAtCallSite(
        'commitTransaction() has committed a fenced transaction early, so its writes are neither atomic nor fenced. Remove the call.',
      );
    }
  });
  // The driver reads this property before it sends an operation.
  let { hasEnded } = session;
  Object.defineProperty(session, 'hasEnded', {
    get() {
      const run = findRun();
      return hasEnded || (run?.hasEnded === true && (run !== latestRuns.get(session) || !session.inTransaction()));
    },
    set: (value: boolean) => (hasEnded = value),
  });
}
