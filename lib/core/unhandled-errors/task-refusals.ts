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
import { abortErrors } from '../contract/abort-errors.js';
import { LockUsageError } from '../contract/errors.js';
import { failIfUnhandled, findWarningError, warnIfUnhandled } from './rejection-listener.js';

/**
 * Call this with a refusal (a LockUsageError) that the calling code is about to get. Inside a fenced transaction, it becomes a
 * warning if nobody handles it. Any other error is left alone.
 *
 * @returns the same error
 */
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
 * If nobody awaits the refused call, a warning is enough. If the refusal fails the whole transaction, and nobody handles that,
 * Node must end the process. A fenced transaction tells these cases apart by passing its own error to {@link toCallError}.
 *
 * With another transaction, only the timing differs. Node reports a call that nobody awaits immediately, while the error of the
 * transaction arrives after the reply to ROLLBACK. So the error is tolerated only until the next `setImmediate()`. A synchronous
 * driver hides that difference, so the warning also sets the exit code.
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

/**
 * Returns the error with which a whole transaction fails, in place of `error`. It is no longer tolerated, so Node ends the
 * process if nobody handles it. Call this in the async context of the transaction's caller.
 */
export function toCallError(error: unknown): unknown {
  const refusal = findWarningError(error);
  // An enclosing transaction decides, because this call may be one of its tasks.
  if (!refusal || enclosingTransaction.getStore()) return error;

  // A task may have the same error object, and leave it unhandled later. That must stay a warning, so the caller gets a copy.
  const callError = error === refusal && error instanceof LockUsageError ? copyRefusal(error) : (error as object);
  failIfUnhandled(callError);
  return callError;
}

function copyRefusal(refusal: LockUsageError): LockUsageError {
  const { message, key, backend, cause, stack } = refusal;
  const copy = Object.assign(new LockUsageError(message, { key, backend, cause }), { stack });
  if (abortErrors.has(refusal)) abortErrors.add(copy);
  return copy;
}
