import { enclosingTransaction } from '../../async-context/enclosing-transaction.js';
import { isHandedOff } from '../../async-context/hand-off.js';
import { CALL_ONCE_OUTSIDE } from '../../call/transaction-advice.js';
import { refuseInTransaction } from '../../call/transaction-refusal.js';
import type { LockerContext } from '../../lease/context.js';
import { warnOnce } from '../../warnings/warn.js';

const IN_TRANSACTION =
  'once() was called inside a transaction. This is unsafe: if that transaction rolls back, the task is recorded as done ' +
  `although its writes are lost. ${CALL_ONCE_OUTSIDE}`;

/** @throws LockUsageError if `once()` is called inside a transaction, as far as that can be detected */
export function checkOuterTransaction(context: LockerContext): void {
  const fenced = enclosingTransaction.getStore();
  const isInside = fenced?.acceptsParts ? fenced.isOwner : context.isInTransaction?.();
  if (!isInside) return;

  if (!isHandedOff()) refuseInTransaction(context, 'job-in-transaction', IN_TRANSACTION);
  warnOnce(isHandedOff() ? 'module-lock-beside-transaction' : 'job-in-transaction', IN_TRANSACTION);
}
