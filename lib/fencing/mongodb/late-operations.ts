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
  state: 'running' | 'succeeded' | 'failed';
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
  const run: Run = { session, state: 'running' };
  latestRuns.set(session, run);
  return async (work) => {
    const enclosing = (runs.getStore() ?? []).filter(({ state }) => state === 'running');
    try {
      const result = await runs.run([...enclosing, run], work);
      run.state = 'succeeded';
      return result;
    } catch (error) {
      run.state = 'failed';
      throw error;
    }
  };
}

function refuseLateUse(session: ClientSession): void {
  const findRun = (): Run | undefined => runs.getStore()?.find((run) => run.session === session);
  for (const name of ['startTransaction', 'commitTransaction', 'abortTransaction', 'endSession']) {
    intercept(session, name, (args, proceed) => {
      const run = findRun();
      if (run && run.state !== 'running') throw createLateQueryError();
      if (run && name === 'commitTransaction') {
        warnAtCallSite(
          'commitTransaction() has committed a fenced transaction early, so its writes are neither atomic nor fenced. Remove the call.',
        );
      }
      return proceed(...args);
    });
  }
  // The driver reads this property before it sends an operation. Returning `true` would not refuse all of them, because
  // Mongoose saves a document without its session once that has ended.
  let { hasEnded } = session;
  const isLate = (run: Run): boolean =>
    run.state === 'failed' ||
    run !== latestRuns.get(session) ||
    (run.state === 'succeeded' && !hasEnded && !session.inTransaction());
  Object.defineProperty(session, 'hasEnded', {
    get() {
      const run = findRun();
      if (run && isLate(run)) throw createLateQueryError();
      return hasEnded;
    },
    set: (value: boolean) => (hasEnded = value),
  });
}
