/*
 * Refuses a lock or a `once()` inside a transaction. If nobody awaits that call, its refusal must not end the process.
 *
 * A fenced transaction decides for itself whether an error has failed the whole call (see task-refusals.ts). With another
 * transaction, the time tells: Node reports a call that nobody awaits immediately, while an error that has failed the
 * transaction arrives after the reply to ROLLBACK. A synchronous driver hides that difference, so the warning also sets
 * the exit code.
 */

import { enclosingTransaction } from '../async-context/enclosing-transaction.js';
import { failIfUnhandled, warnIfUnhandled } from './unhandled-error.js';
import type { LockerContext } from '../lease/context.js';
import type { WarningId } from '../warnings/warning-catalogue.js';

/** @throws LockUsageError unless the problem stays a warning */
export function refuseInTransaction(context: LockerContext, id: WarningId, problem: string): void {
  context.strict?.check(id, problem, (error) => {
    const message = `Nobody has handled the error of a call inside a transaction. ${error.message}`;

    if (enclosingTransaction.getStore()) {
      warnIfUnhandled(error, { id: 'fencing-call-failed', message });
      return;
    }

    warnIfUnhandled(error, { id: 'fencing-call-failed', message, mayHaveEndedScript: () => true });
    setImmediate(() => failIfUnhandled(error)).unref();
  });
}
