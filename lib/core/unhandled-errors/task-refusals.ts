/*
 *     void this.audit.log('failed login'); // Its write is refused, and nobody catches that.
 *     throw new UnauthorizedException();
 *
 * Node ends the process for an unhandled rejection, so every failed login would stop this server. The refusal has kept the
 * data safe, and a warning is enough. That applies to each refusal that the code of a fenced transaction gets.
 *
 * It does not apply to the error of the whole call, because a script that does not catch that one must exit with 1.
 */

import { type EnclosingTransaction, enclosingTransaction } from '../async-context/enclosing-transaction.js';
import { LockUsageError } from '../contract/errors.js';
import { failIfUnhandled, findWarningError, warnIfUnhandled } from './rejection-listener.js';

/** Call this with a refusal that the calling code is about to get. Any other error is left alone. */
export function toTaskRefusal<E>(error: E): E {
  const transaction = enclosingTransaction.getStore();
  if (!(error instanceof LockUsageError) || !transaction) return error;
  return tolerateTaskError(transaction, error, error.message);
}

/**
 * Like {@link toTaskRefusal}, for any error that the calling code gets only because it has joined the transaction.
 *
 * @param explanation tells the reader of the warning what has failed, and what to do
 */
export function tolerateTaskError<E extends Error>(
  transaction: EnclosingTransaction,
  error: E,
  explanation: string,
): E {
  transaction.noteRefusal();
  const message = `Nobody has handled the error of a task that a fenced transaction has started. ${explanation}`;
  return warnIfUnhandled(error, { id: 'fencing-call-failed', message });
}

/**
 * Call this with the refusal of a lock or a `once()` inside a transaction, which need not be a fenced one.
 *
 * A fenced transaction passes the error of its whole call to {@link toCallError}. With another transaction, the time tells
 * the two apart: Node reports a call that nobody awaits immediately, while an error that has failed the transaction arrives
 * after the reply to ROLLBACK. A synchronous driver hides that difference, so the warning also sets the exit code.
 */
export function tolerateRefusalInTransaction(error: Error): void {
  const message = `Nobody has handled the error of a call inside a transaction. ${error.message}`;

  if (enclosingTransaction.getStore()) {
    warnIfUnhandled(error, { id: 'fencing-call-failed', message });
    return;
  }

  warnIfUnhandled(error, { id: 'fencing-call-failed', message, mayHaveEndedScript: () => true });
  setImmediate(() => failIfUnhandled(error)).unref();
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
