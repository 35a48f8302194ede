import { callJob } from './job.method.js';
import { getHandlerContext, runWithoutHandlerContext } from './handler-context.js';
import { lockPromise, lockObservable, type RunUnderLock, type StreamingOptions } from '../results/locked-result.js';
import { getBoundLocker, getBoundTransactionRunner, warnIfInTransaction } from './lock.binding.js';
import { LockUsageError } from '../../core/contract/errors.js';
import type { LockCallback, LockedMethod, Method } from '../metadata/method.description.js';
import { isAsyncGenerator, isObservableResult, getStream } from '../results/result.kind.js';
import { promiseOrObservable } from '../results/undeclared-result.js';

/** Handles one call of a `@Locked` method. */
export function callLocked(locked: LockedMethod, method: Method, self: unknown, args: unknown[]): unknown {
  const { rule, name } = locked;
  const context = getHandlerContext(locked);
  const disconnectSignal = context?.disconnectSignal;
  const call = context
    ? () => runWithoutHandlerContext(() => Reflect.apply(method, self, args))
    : () => Reflect.apply(method, self, args);
  const invoke = rule.dataSource === undefined ? call : async () => requireCompleteResult(name, await call());
  if (rule.job) return callJob(locked, rule.job, self, withTransaction(locked, self, invoke));
  const runUnderLock: RunUnderLock = (body, unsubscribeSignal) => {
    const locker = getBoundLocker(self, rule.backendName, name);
    const signal =
      unsubscribeSignal && disconnectSignal
        ? AbortSignal.any([unsubscribeSignal, disconnectSignal])
        : (unsubscribeSignal ?? disconnectSignal);
    if (context?.delivery) {
      return context.delivery.run({
        ...rule.describeCall(locker, { signal, args, self }, () => locked.resolveKeys(self, args)),
        handler: name,
        body,
        wrap: (callback) => withTransaction(locked, self, callback),
      });
    }
    const keys = locked.resolveKeys(self, args);
    // A method with `transaction` needs no warning, because starting its transaction inside another one throws.
    if (rule.dataSource === undefined) warnIfInTransaction(self, name, () => rule.isReentrant(locker, keys));
    return rule.run(locker, keys, { signal, args, self }, withTransaction(locked, self, body));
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
  const asObservable = () => lockObservable(runUnderLock, invoke, streaming);
  if (locked.returns === 'promise') return asPromise();
  return locked.returns === 'observable' ? asObservable() : promiseOrObservable(asPromise, asObservable);
}

/** Wraps `body` in the method's transaction, if it has one. The caller runs the returned callback under the lock. */
function withTransaction(
  { rule: { dataSource }, name }: LockedMethod,
  self: unknown,
  body: LockCallback,
): LockCallback {
  if (dataSource === undefined) return body;
  const transactions = getBoundTransactionRunner(self, name);
  return (held) => transactions.run(dataSource, held, async () => await body(held), self, name);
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
