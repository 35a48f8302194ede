/*
 *     void this.audit.log('failed login'); // Its write is refused, and nobody catches that.
 *     throw new UnauthorizedException();
 *
 * Node ends the process for an unhandled rejection, so every failed login would stop this server. The refusal has kept the
 * data safe, and a warning is enough. That applies to each refusal that the code of a fenced transaction gets.
 *
 * It does not apply to the error of the whole call, because a script that does not catch that one must exit with 1.
 */

import { enclosingTransaction } from '../async-context/enclosing-transaction.js';
import { failIfUnhandled, findWarningError, warnIfUnhandled } from './unhandled-error.js';
import { LockUsageError } from '../contract/errors.js';

/** Call this with a refusal that the calling code is about to get. Any other error is left alone. */
export function toTaskRefusal<E>(error: E): E {
  const transaction = enclosingTransaction.getStore();
  if (!(error instanceof LockUsageError) || !transaction) return error;
  transaction.noteRefusal();
  const message = `Nobody has handled the error of a task that a fenced transaction has started. ${error.message}`;
  return warnIfUnhandled(error, { id: 'fencing-call-failed', message });
}

/** Returns the error with which a transaction fails, in place of `error`. Call it in the context of its caller. */
export function toCallError(error: unknown): unknown {
  const refusal = findWarningError(error);
  // An enclosing transaction decides, because this call may be one of its tasks.
  if (!refusal || enclosingTransaction.getStore()) return error;

  // A task may have the same refusal, and leave it unhandled later.
  const own = error === refusal && error instanceof LockUsageError ? copyRefusal(error) : (error as object);
  failIfUnhandled(own);
  return own;
}

function copyRefusal({ message, key, backend, cause, stack }: LockUsageError): LockUsageError {
  return Object.assign(new LockUsageError(message, { key, backend, cause }), { stack });
}
