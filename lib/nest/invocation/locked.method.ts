import { callJob } from './job.method.js';
import { getHandlerContext, runWithoutHandlerContext } from './handler-context.js';
import { lockPromise, lockObservable } from '../results/locked-result.js';
import type { RunUnderLock } from '../results/run-under-lock.js';
import type { StreamingOptions } from '../results/streamed-result.js';
import { getBoundLocker, warnIfInTransaction } from './lock.binding.js';
import { LockUsageError } from '../../core/contract/errors.js';
import type { LockedMethod, Method } from '../metadata/method.description.js';
import { isAsyncGenerator, isObservableResult, getStream } from '../results/result.kind.js';
import { promiseOrObservable } from '../results/undeclared-result.js';
import { TransactionalCall } from './transactional.call.js';

/** Handles one call of a `@Locked` method. */
export function callLocked(locked: LockedMethod, method: Method, self: unknown, args: unknown[]): unknown {
  const { rule, name } = locked;
  const context = getHandlerContext(locked);
  const disconnectSignal = context?.disconnectSignal;
  const call = context
    ? () => runWithoutHandlerContext(() => Reflect.apply(method, self, args))
    : () => Reflect.apply(method, self, args);
  const invoke = rule.dataSource === undefined ? call : async () => requireCompleteResult(name, await call());
  const createTransaction = () =>
    rule.dataSource === undefined ? undefined : new TransactionalCall(locked, rule.dataSource, self);
  if (rule.job) {
    const transaction = createTransaction();
    const ticking = callJob(locked, rule.job, self, transaction?.begin(invoke) ?? invoke);
    return transaction?.finish(ticking) ?? ticking;
  }
  const runUnderLock: RunUnderLock = (body, signal = disconnectSignal) => {
    const locker = getBoundLocker(self, rule.backendName, name);
    const transaction = createTransaction();
    if (context?.delivery) {
      const handling = context.delivery.run({
        ...rule.describeCall(locker, { signal, args, self }, () => locked.resolveKeys(self, args)),
        handler: name,
        body,
        wrap: (callback) => transaction?.begin(callback) ?? callback,
      });
      return transaction?.finish(handling) ?? handling;
    }
    const keys = locked.resolveKeys(self, args);
    const details = { signal, args, self };
    if (transaction) return transaction.run({ locker, keys, settings: rule.getCallSettings(locker, details), body });
    warnIfInTransaction(self, name, () => rule.isReentrant(locker, keys));
    return rule.run(locker, keys, details, body);
  };
  // With a transaction, the result is returned after COMMIT, so the lock must not wait for the client to read the
  // result.
  const streaming: StreamingOptions = {
    stopsWhenLost: rule.stopsWhenLost,
    disconnectSignal: rule.dataSource === undefined ? disconnectSignal : undefined,
  };
  const asPromise = () => lockPromise(runUnderLock, invoke, streaming);
  // A method with a transaction must return a Promise, even if its return type is not declared.
  if (rule.dataSource !== undefined) return asPromise();
  const asObservable = (isAwaited = false) => lockObservable(runUnderLock, invoke, { ...streaming, isAwaited });
  if (locked.returns === 'promise') return asPromise();
  return locked.returns === 'observable' ? asObservable() : promiseOrObservable(asPromise, asObservable);
}

/**
 * @throws LockUsageError if the result keeps producing values after the method returns, when the transaction would
 * already be over
 */
function requireCompleteResult(name: string, result: unknown): unknown {
  const stream = getStream(result);
  if (!stream && !isObservableResult(result) && !isAsyncGenerator(result)) return result;
  stream?.destroy();
  const kind = isObservableResult(result) ? 'an Observable' : 'a stream';
  throw new LockUsageError(
    `${name} returned ${kind}, which the \`transaction\` option does not support. Return the complete result, so that the transaction can commit.`,
  );
}
