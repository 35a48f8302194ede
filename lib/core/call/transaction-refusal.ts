import type { LockerContext } from '../lease/context.js';
import { tolerateRefusalInTransaction } from '../unhandled-errors/task-refusals.js';
import type { WarningId } from '../warnings/warning-catalogue.js';

/**
 * Refuses a lock or a `once()` inside a transaction, unless `strict` allows the problem `id`. If nobody awaits the
 * refused call, its error becomes a warning (see `task-refusals.ts`).
 *
 * @throws LockUsageError unless the problem stays a warning
 */
export function refuseInTransaction(context: LockerContext, id: WarningId, problem: string): void {
  context.strict?.check(id, problem, tolerateRefusalInTransaction);
}
