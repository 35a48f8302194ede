import { callJob } from './job.method.js';
import { getDisconnectSignal, runWithoutDisconnectSignal } from './disconnect-signal.js';
import { lockPromise, lockObservable, type RunUnderLock } from '../results/locked-result.js';
import { getBoundLocker, getBoundTransactionRunner, isUnderConstruction, warnIfInTransaction } from './lock.binding.js';
import { LockUsageError } from '../../core/contract/errors.js';
import type { LockCallback, LockedMethod, Method } from '../decorators/method.description.js';
import { isAsyncGenerator, isObservableResult, getStream } from '../results/result.kind.js';
import { promiseOrObservable } from '../results/undeclared-result.js';

/** One call of a `@Locked` method. */
export function callLocked(locked: LockedMethod, method: Method, self: unknown, args: unknown[]): unknown {
  const { rule, name } = locked;
  const caller = getDisconnectSignal(locked);
  const isEarly = isUnderConstruction(self);
  const call = caller
    ? () => runWithoutDisconnectSignal(() => Reflect.apply(method, self, args))
    : () => Reflect.apply(method, self, args);
  const work = rule.dataSource === undefined ? call : async () => complete(name, await call());
  if (rule.job) return callJob(locked, rule.job, self, args, isEarly, inside(locked, self, work));
  const underLock: RunUnderLock = (body, left) => {
    const locker = getBoundLocker(self, rule.backendName, name, isEarly);
    const signal = left && caller ? AbortSignal.any([left, caller]) : (left ?? caller);
    const keys = locked.resolveKeys(self, args);
    // One of its own inside of another is refused.
    if (rule.dataSource === undefined) warnIfInTransaction(self, name, () => rule.isReentrant(locker, keys));
    return rule.run(locker, keys, { signal, args, self }, inside(locked, self, body));
  };
  // With a transaction the answer comes after COMMIT, which does not wait for the client.
  const reading = { stopsWhenLost: rule.stopsWhenLost, client: rule.dataSource === undefined ? caller : undefined };
  const asPromise = () => lockPromise(underLock, work, reading);
  // Declared as neither: a transaction needs an end, so it can only be a Promise.
  if (rule.dataSource !== undefined) return asPromise();
  const asObservable = () => lockObservable(underLock, work, reading);
  if (locked.returns === 'promise') return asPromise();
  return locked.returns === 'observable' ? asObservable() : promiseOrObservable(asPromise, asObservable);
}

/** Lock outside, transaction inside. */
function inside({ rule: { dataSource }, name }: LockedMethod, self: unknown, body: LockCallback): LockCallback {
  if (dataSource === undefined) return body;
  const transactions = getBoundTransactionRunner(self, name);
  return (held) => transactions.run(dataSource, held, async () => await body(held));
}

/** @throws LockUsageError for a result that goes on when the method has returned: the transaction would have to wait for it */
function complete(name: string, result: unknown): unknown {
  const stream = getStream(result);
  if (!stream && !isObservableResult(result) && !isAsyncGenerator(result)) return result;
  stream?.destroy();
  const kind = isObservableResult(result) ? 'an Observable' : 'a stream';
  throw new LockUsageError(`${name} returned ${kind}: a transaction needs an end.`);
}
