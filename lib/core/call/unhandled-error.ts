// A call that nobody awaits has nobody to catch its error, and Node ends the process for an unhandled rejection. The
// rejected promise may be one of the application, so only a listener on the process can tell that this has happened.

import { warn } from '../warnings/warn.js';

const EVENT = 'unhandledRejection';

/** The warning for each error. */
const warnings = new WeakMap<object, string>();

/** Turns `error` into a warning if nobody handles it, unless the application listens for unhandled rejections itself. */
export function warnIfUnhandled<E extends Error>(error: E, caller: string): E {
  warnings.set(error, `Nobody has handled the error of ${caller}, which has not run. ${error.message}`);
  // Vitest reports no rejection at all if it finds a second listener.
  if (process.listenerCount(EVENT) === 0) process.on(EVENT, onUnhandledRejection);
  return error;
}

function onUnhandledRejection(reason: unknown): void {
  const message = warnings.get(reason as object);

  if (message !== undefined) {
    warn('reentrancy-call-failed', message);
    return;
  }

  // This listener has made Node take another error as handled. Node now gets it again, and acts as its flags say.
  process.off(EVENT, onUnhandledRejection);
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- passes on whatever was thrown
  if (process.listenerCount(EVENT) === 0) void Promise.reject(reason);
}
