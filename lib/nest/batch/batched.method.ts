import { LockLostError } from '../../core/contract/errors.js';
import { findCurrentLease } from '../../core/lease/current-lease.js';
import type { InternalLease } from '../../core/lease/internal-lease.js';
import { ContextSlot } from '../../core/async-context/context-slot.js';
import { runInRootContext } from '../../core/async-context/root-context.js';
import { UnitOfWork } from '../../fencing/transaction/scope/unit-of-work.js';
import { getBoundLocker, getBoundTransactionRunner } from '../invocation/lock.binding.js';
import { callLocked } from '../invocation/locked.method.js';
import { TransactionalCall } from '../invocation/transactional.call.js';
import type { LockedMethod, Method } from '../metadata/method.description.js';
import { describeArguments } from './batch.arguments.js';
import { checkBatchSettings } from './batch.options.js';
import { type Groups, WaitingCall } from './batch.queue.js';
import { BatchRun } from './batch.run.js';

/**
 * Numbers the run whose `afterCommit()` callbacks make a call. Such calls merge only with each other. A run with new
 * calls would have callbacks of its own, so under steady traffic each run would wait for the next.
 */
const finishingRuns = new ContextSlot<number>();
let runCount = 0;

/** Returns the function that handles the calls of a method with `batch`. */
export function createBatchedMethod(locked: LockedMethod, method: Method): (self: unknown, args: unknown[]) => unknown {
  const { name, rule } = locked;
  const dataSource = rule.dataSource as string;
  const groupsByInstance = new WeakMap<object, Groups>();
  return async (self, args) => {
    const locker = getBoundLocker(self, rule.backendName, name);
    const transactions = getBoundTransactionRunner(self, name);
    // Another call's run would be neither under the caller's lease nor in its transaction.
    const isInUnit = (UnitOfWork.current()?.state ?? 'committed') !== 'committed';
    if (findCurrentLease() || isInUnit || transactions.isInTransaction?.())
      return await callLocked(locked, method, self, args);
    checkBatchSettings(name, rule, locker, transactions);
    transactions.assertSharedContext?.(dataSource, name);

    const key = locked.resolveKeys(self, args);
    const signature = `${finishingRuns.getStore() ?? 0} ${describeArguments(name, key, args)}`;
    const groups = groupsByInstance.get(self as object) ?? (new Map() as Groups);
    groupsByInstance.set(self as object, groups);
    const call = new WaitingCall(groups, signature, [...(args.at(-1) as unknown[])]);
    const settings = { ...rule.getCallSettings(locker, { signal: undefined, args, self }), batch: call };
    let run: BatchRun | undefined;
    const locking = locker.run(key, settings, (lease) => {
      const invoke = (items: unknown): unknown => Reflect.apply(method, self, args.with(-1, items));
      run = new BatchRun(locked, call, new TransactionalCall(locked, dataSource, self), invoke);
      return run.execute(lease as InternalLease);
    });
    const [outcome] = await Promise.allSettled([locking]);
    call.leaveGroup();
    if (run) await finish(run, outcome);
    if (call.servedWith?.status === 'rejected') throw withResult(call.servedWith.reason, call.results);
    return call.servedWith ? call.results : await locking;
  };
}

/** Follows the holder's release. It runs the callbacks of `afterCommit()`, and then ends the other calls. */
async function finish({ transaction, others = [] }: BatchRun, outcome: PromiseSettledResult<unknown>): Promise<void> {
  await runInRootContext(() => finishingRuns.run(++runCount, () => transaction.finish(Promise.resolve())));
  for (const call of others) {
    call.servedWith = outcome;
    call.place?.serve();
  }
}

/** With `onLost: 'throw'`, the error of a run that has committed holds the results of one call. */
function withResult(error: unknown, result: unknown): unknown {
  if (!(error instanceof LockLostError) || !error.completed) return error;
  const { reason, key, backend, cause } = error;
  return new LockLostError(reason, { key, backend, cause, completed: true, result });
}
