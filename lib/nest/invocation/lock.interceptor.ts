import { type CallHandler, type ExecutionContext, Injectable, type NestInterceptor } from '@nestjs/common';
import { defaultIfEmpty, finalize, type Observable } from 'rxjs';
import { validateKeyFunctionResult } from '../../keys/index.js';
import { createDisconnectSignal } from './disconnect-signal.js';
import { isSseHandler } from '../decorators/handler.kind.js';
import { type RunUnderLock, lockObservable } from '../results/locked-result.js';
import { getHandlerLock } from '../decorators/lock.metadata.js';
import { getLocker, LockService, describeReplacement } from '../module/lock.service.js';
import { LockNotBoundError } from '../../core/contract/errors.js';
import { returnsObservable } from '../results/declared-result.js';

/** Runs the rest of a handler's way under the lock that `@UseLock` asks for. */
@Injectable()
export class LockInterceptor implements NestInterceptor {
  /** It comes by twice where the decorator stands above the class and above the method. */
  readonly #locked = new WeakSet<ExecutionContext>();

  constructor(private readonly locks: LockService) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const lock = getHandlerLock(context.getHandler()) ?? getHandlerLock(context.getClass());
    if (!lock || this.#locked.has(context)) return next.handle();
    this.#locked.add(context);

    const { rule, getKey: keyOf } = lock;
    const client = createDisconnectSignal(context);
    const underLock: RunUnderLock = async (work, left) => {
      const locker = getLocker(this.locks, rule.backendName, context.getClass().name);
      if (!locker)
        throw new LockNotBoundError(
          `@UseLock cannot lock: LockService was replaced by ${describeReplacement(this.locks)}`,
        );
      const signal = left && client ? AbortSignal.any([left, client]) : (left ?? client);
      const args = [context];
      return await rule.run(locker, validateKeyFunctionResult(keyOf(context), args), { signal, args }, work);
    };
    // A handler runs on when it is let go of: its lock stays until it has settled, lost or not.
    const mayBeWork = !isSubscription(context);
    const result = lockObservable(underLock, () => next.handle(), { stopsWhenLost: false, mayBeWork, client }).pipe(
      // An interceptor outside of this one may try again, with the same context.
      finalize(() => this.#locked.delete(context)),
    );
    return rule.skipsWhenBusy ? result.pipe(defaultIfEmpty(undefined)) : result;
  }
}

/** Whether the handler is one that ends when nobody is subscribed to it any more. */
function isSubscription(context: ExecutionContext): boolean {
  const handler = context.getHandler();
  return isSseHandler(handler) || returnsObservable(context.getClass().prototype as object, handler.name);
}
