// The driver accepts a session's operations until the session ends, and it reuses the session when it runs the callback
// again after a transient error. An operation that the callback did not await could therefore run after an abort,
// outside any transaction, or in the transaction of the next run. So each run waits for the operations that it has
// started, and its session refuses the tasks that come too late.

import type { ClientSession, MongoClient } from 'mongodb';
import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { isLockError } from '../../../core/contract/errors.js';
import { getFields } from '../../check/result-rows.js';
import { warnAtCallSite } from '../../check/warn-at-call-site.js';
import { addInterceptor } from '../../../core/util/intercept.js';
import { PendingWork } from '../../../core/util/pending-work.js';
import { checkInternals } from '../../transaction/client/internals.js';
import { toDoomedQueryError } from '../../transaction/statements/doomed-query.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import type { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { refuseIfStrict } from '../../transaction/scope/report-mistake.js';

/** One run of a transaction's callback. */
interface Run {
  readonly session: ClientSession;
  readonly client: MongoClient;
  readonly unit: UnitOfWork;
  /** The operations that the callback has started, until they settle. */
  readonly operations: PendingWork;
  /** How many of them are writes. */
  writeCount: number;
  /** The commits and aborts that are in progress. */
  readonly endings: Set<Promise<unknown>>;
  hasEnded: boolean;
  /** Whether the callback has thrown. */
  hasFailed: boolean;
  /** Whether the run's last transaction has committed. A callback can start another one after a commit. */
  hasCommitted: boolean;
}

/** The server's code for an operation in a transaction that it has aborted. */
export const NO_SUCH_TRANSACTION = 251;

const KEEP_WRITE = 'start it in detached() without the session. With Mongoose, pass `session: null`.';

const runs = new ContextSlot<readonly Run[]>();
const latestRuns = new WeakMap<ClientSession, Run>();

/**
 * Call this first in each of the session's transactions.
 *
 * @returns a function that runs the callback. For the tasks that it leaves running, the session ends with this transaction.
 */
export function startRun(
  client: MongoClient,
  session: ClientSession,
  unit: UnitOfWork,
): <T>(work: () => Promise<T>) => Promise<T> {
  if (!latestRuns.has(session)) refuseLateUse(session);
  const run: Run = {
    session,
    client,
    unit,
    operations: new PendingWork(),
    writeCount: 0,
    endings: new Set(),
    hasEnded: false,
    hasFailed: false,
    hasCommitted: false,
  };
  latestRuns.set(session, run);

  return async (work) => {
    const enclosing = (runs.getStore() ?? []).filter(({ hasEnded }) => !hasEnded);

    try {
      return await runs.run([...enclosing, run], work);
    } catch (error) {
      run.hasFailed = true;
      if (run.writeCount > 0 && isApplicationError(error)) unit.warnAboutDiscardedWrite(KEEP_WRITE);
      throw error;
    } finally {
      while (run.endings.size > 0) await Promise.allSettled(run.endings);
      run.hasEnded = true;
      // An abort or a commit could overtake them on another connection, and they would fail where nobody awaits them.
      if (!run.operations.isIdle) await run.operations.waitUntilIdle();
    }
  };
}

/** After an error of the driver or a refusal, a running write is probably just another branch of a `Promise.all()`. */
function isApplicationError(error: unknown): boolean {
  return !isLockError(error) && !String(getFields(error)['name']).startsWith('Mongo');
}

/**
 * Sends an operation that has the option `session`. If that is a fenced transaction's, the transaction waits for it.
 *
 * @throws LockUsageError if the operation is too late for the transaction
 */
export async function sendInSession(session: unknown, isWrite: boolean, send: () => unknown): Promise<unknown> {
  const run = findRun(session);
  if (!run) return await send();
  if (run.hasEnded) return await sendLate(run, send);
  run.operations.start();
  if (isWrite) run.writeCount++;

  try {
    return await send();
  } catch (error) {
    throw getFields(error)['code'] === NO_SUCH_TRANSACTION ? toDoomedQueryError(error) : error;
  } finally {
    if (isWrite) run.writeCount--;
    run.operations.end();
  }
}

/** Until the commit is sent, an operation can still become part of the transaction. */
async function sendLate({ hasFailed }: Run, send: () => unknown): Promise<unknown> {
  if (hasFailed) throw createLateQueryError();

  try {
    return await send();
  } catch {
    // The driver's error depends on how far the commit has come, and does not name the mistake.
    throw createLateQueryError();
  }
}

/** Whether the callback of a fenced transaction has started the calling code. */
export function isInsideRun(): boolean {
  return runs.getStore() !== undefined;
}

export function isFencedSession(session: unknown): boolean {
  return latestRuns.has(session as ClientSession);
}

/** Returns the innermost run on `client` around the calling code, even if it has ended. */
export function findRunOnClient(client: unknown): Pick<Run, 'session' | 'unit'> | undefined {
  return runs.getStore()?.findLast((run) => run.client === client);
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

/** Whether a timer that fired after the failure of the session's run has started the calling code. */
export function isLateTimer(session: unknown): boolean {
  return findRun(session)?.unit.isInLateTimer === true;
}

/** Whether the server has confirmed the commit of the session's latest run. */
export function hasSessionCommitted(session: unknown): boolean {
  return latestRuns.get(session as ClientSession)?.hasCommitted === true;
}

function findRun(session: unknown): Run | undefined {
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
