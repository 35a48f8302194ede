/*
 * A method with `batch` runs again after a rollback. Whatever its code had committed in a second transaction would then
 * be stored once per repeat. These checks keep that code from beginning one until its own run has committed.
 *
 * Each takes the innermost unit of work around the calling code, if there is one.
 */

import { createOwnCommitError } from '../transaction.errors.js';
import type { FailureAge, UnitState } from './life-cycle.js';

/** What the checks need of a unit of work. */
interface EnclosingUnit {
  readonly method: string | undefined;
  readonly isBatch: boolean;
  /** Whether the calling code is the unit's callback or one of its tasks. */
  readonly isOwner: boolean;
  readonly state: UnitState;
  readonly acceptsParts: boolean;
  readonly failure: FailureAge;
  fail<E>(error: E): E;
}

/** @throws LockUsageError in the code of a run that has not committed. That run then cannot commit either. */
export function assertNotInUncommittedBatch(unit: EnclosingUnit | undefined): void {
  if (!unit?.isBatch || !unit.isOwner) return;
  if (unit.state !== 'committed') throw unit.fail(createOwnCommitError(unit.method));
}

/** @throws LockUsageError in a task that a failed run has left running. The code of a run that is still open passes. */
export function assertNotInFailedBatch(unit: EnclosingUnit | undefined): void {
  if (!unit || unit.acceptsParts) return;
  if (unit.failure !== 'none') assertNotInUncommittedBatch(unit);
}
