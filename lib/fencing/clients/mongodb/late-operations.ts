// The driver accepts a session's operations until the session ends. One that the callback did not await could therefore
// run after an abort, outside any transaction, or in the transaction of the callback's next run.

import type { ClientSession } from 'mongodb';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { warnAtCallSite } from '../../check/warn-at-call-site.js';
import { addInterceptor } from '../../../core/util/intercept.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import type { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { refuseIfStrict } from '../../transaction/scope/query.checks.js';

/** One run of a transaction's callback. */
interface Run {
  readonly session: ClientSession;
  readonly unit: UnitOfWork | undefined;
  /** The commits and aborts that are in progress. */
  readonly endings: Set<Promise<unknown>>;
  hasEnded: boolean;
  /** Whether the run's last transaction has committed. A callback can start another one after a commit. */
  hasCommitted: boolean;
}

const runs = new ContextSlot<readonly Run[]>();
const latestRuns = new WeakMap<ClientSession, Run>();

/**
 * Call this first in each of the session's transactions.
 *
 * @returns a function that runs the callback. For the tasks that it leaves running, the session ends with this transaction.
 */
export function startRun(session: ClientSession, unit?: UnitOfWork): <T>(work: () => Promise<T>) => Promise<T> {
  if (!latestRuns.has(session)) refuseLateUse(session);
  const run: Run = { session, unit, endings: new Set(), hasEnded: false, hasCommitted: false };
  latestRuns.set(session, run);

  return async (work) => {
    const enclosing = (runs.getStore() ?? []).filter(({ hasEnded }) => !hasEnded);

    try {
      return await runs.run([...enclosing, run], work);
    } finally {
      while (run.endings.size > 0) await Promise.allSettled(run.endings);
      run.hasEnded = true;
    }
  };
}

/** Keeps the current run open for a commit or an abort, whose reply would otherwise end the next run's transaction. */
export async function trackEnding<T>(session: ClientSession, ending: Promise<T>): Promise<T> {
  // The listener of an AbortSignal, for example, does not share the async context of the run.
  const run = findRun(session) ?? latestRuns.get(session);
  run?.endings.add(ending);

  try {
    return await ending;
  } finally {
    run?.endings.delete(ending);
  }
}

/** Whether the calling code was started by a run of the session's callback that has ended. */
export function isLateTask(session: ClientSession): boolean {
  return findRun(session)?.hasEnded === true;
}

/** Whether the server has confirmed the commit of the session's latest run. */
export function hasSessionCommitted(session: unknown): boolean {
  return latestRuns.get(session as ClientSession)?.hasCommitted === true;
}

function findRun(session: ClientSession): Run | undefined {
  return runs.getStore()?.find((run) => run.session === session);
}

function refuseLateUse(session: ClientSession): void {
  const refuse = (): never => {
    throw createLateQueryError();
  };

  const reject = (): Promise<never> => Promise.reject(createLateQueryError());
  const lateMethods = {
    startTransaction: refuse,
    commitTransaction: reject,
    abortTransaction: reject,
    endSession: () => Promise.resolve(),
    // The driver calls this before a write. A repeated commit would then miss its transaction, and the callback would run again.
    incrementTransactionNumber: () => undefined,
  };
  const consequence = 'an operation that is not awaited can write outside the transaction';
  checkInternals('mongodb', session, [...Object.keys(lateMethods), 'hasEnded'], consequence);
  if (!checkInternals('mongodb', Object.getPrototypeOf(session), ['serverSession'], consequence)) return;

  for (const [name, whenLate] of Object.entries(lateMethods)) {
    addInterceptor(session, name, (args, proceed) => {
      if (isLateTask(session)) return whenLate();
      const send = (): unknown => proceed(...args);
      if (name === 'startTransaction') return start(session, send);
      return name === 'commitTransaction' ? trackEnding(session, commit(session, send)) : send();
    });
  }

  // Once a session has ended, Mongoose saves its documents without it. That must not follow a rollback.
  let { hasEnded } = session;
  Object.defineProperty(session, 'hasEnded', {
    get: () => hasEnded && !(isLateTask(session) && !findRun(session)?.hasCommitted),
    set: (value: boolean) => (hasEnded = value),
  });
  // Without a server session, the driver fails an operation instead of sending it.
  Object.defineProperty(session, 'serverSession', {
    get(): unknown {
      const run = findRun(session);
      const isOutside = run?.hasEnded === true && (run !== latestRuns.get(session) || !session.inTransaction());
      return isOutside ? null : Reflect.get(Object.getPrototypeOf(session) as object, 'serverSession', session);
    },
  });
}

function start(session: ClientSession, send: () => unknown): unknown {
  const result = send();
  const run = latestRuns.get(session);
  if (run) run.hasCommitted = false;
  return result;
}

async function commit(session: ClientSession, send: () => unknown): Promise<unknown> {
  const run = latestRuns.get(session);

  if (run?.hasEnded === false) {
    const message =
      'commitTransaction() has committed a fenced transaction early, so its writes are neither atomic nor fenced. Remove the call.';
    refuseIfStrict(run.unit, 'fencing-early-commit', message);
    warnAtCallSite('fencing-early-commit', message);
  }

  const result = await send();
  if (run) run.hasCommitted = true;
  return result;
}
