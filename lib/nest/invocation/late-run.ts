/*
 * Acquires the lock of `@UseLock` again, for a handler that an interceptor starts after the release.
 *
 * The request has been answered, so no filter gets an error of that lock, and it is logged here. If the handler has not run,
 * the interceptor gets that error too, because it would take a completion for a success.
 */

import type { ExecutionContext } from '@nestjs/common';
import { NEVER, type Observable, type Subscriber, tap } from 'rxjs';
import { LockLostError } from '../../core/contract/errors.js';
import { logLateFailure } from '../errors/lock-error.log.js';

/** Runs `source` under the lock of a request. */
export type LockSource = (source: () => Observable<unknown>) => Observable<unknown>;

interface ReleasedLock {
  /** If not, the new lock is held only until the pipes and the method have settled, as the first one would have been. */
  readonly awaitsResults: boolean;
  readonly lockAgain: LockSource;
}

/** @param createRun is called in the async context of the new holder */
export function startLateRun(
  context: ExecutionContext,
  { awaitsResults, lockAgain }: ReleasedLock,
  createRun: () => Observable<unknown>,
  subscriber: Subscriber<unknown>,
): void {
  let hasHandlerFailed = false;

  const source = (): Observable<unknown> => {
    if (awaitsResults) return createRun().pipe(tap({ error: () => (hasHandlerFailed = true) }));

    // The run reports to its subscriber directly, and the lock ends as after any unsubscribe.
    createRun().subscribe(subscriber);
    subscription.unsubscribe();
    return NEVER;
  };

  const onError = (error: unknown): void => {
    if (hasHandlerFailed) {
      subscriber.error(error);
      return;
    }

    logLateFailure(error, context);
    // An error would make a retry repeat a handler that has succeeded.
    if (error instanceof LockLostError && error.completed) subscriber.complete();
    // A refusal can take no I/O, so an immediate retry would keep the key's holder from running.
    else setImmediate(() => subscriber.error(error));
  };

  const subscription = lockAgain(source).subscribe({
    next: (value) => subscriber.next(value),
    error: onError,
    complete: () => subscriber.complete(),
  });
  subscriber.add(subscription);
}
