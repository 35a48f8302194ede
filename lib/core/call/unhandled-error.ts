// A call that nobody awaits has nobody to catch its error, and Node ends the process for an unhandled rejection. The
// rejected promise may be one of the application, so only a listener on the process can tell that this has happened.

import { warn } from '../warnings/warn.js';

const EVENT = 'unhandledRejection';

interface FailedCall {
  readonly message: string;
  readonly holder: { readonly isLive: boolean } | undefined;
}

const failedCalls = new WeakMap<object, FailedCall>();

/**
 * Turns `error` into a warning if nobody handles it, unless the application listens for unhandled rejections itself.
 *
 * @param holder the live lease whose code has started the call, and may be waiting for it
 */
export function warnIfUnhandled<E extends Error>(error: E, caller: string, holder?: FailedCall['holder']): E {
  const message = `Nobody has handled the error of ${caller}, which has not run. ${error.message}`;
  failedCalls.set(error, { message, holder });
  // Vitest reports no rejection at all if it finds a second listener.
  if (process.listenerCount(EVENT) === 0) process.on(EVENT, onUnhandledRejection);
  return error;
}

function onUnhandledRejection(reason: unknown): void {
  const call = failedCalls.get(reason as object);

  if (call) {
    warn('reentrancy-call-failed', call.message);
    // The holder has ended with this error, so a script must not report success.
    if (call.holder && !call.holder.isLive) process.exitCode ??= 1;
    return;
  }

  // This listener has made Node take another error as handled. Node now gets it again, and acts as its flags say.
  process.off(EVENT, onUnhandledRejection);
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- passes on whatever was thrown
  if (process.listenerCount(EVENT) === 0) void Promise.reject(reason);
}
