/*
 * A method with `batch` serves several calls in one "run", which is one transaction, and runs again after a rollback.
 * Whatever its code had committed in a second transaction would then be stored once per repeat. There are two checks
 * against that:
 *
 * - The strict one is for code that is about to begin an independent transaction. The run must have committed.
 * - The lenient one is for work that can belong to an open run, such as a call that may join it. It refuses only once
 *   the run has failed and stopped waiting, because the work would then get a transaction of its own.
 *
 * Each takes the innermost unit of work (the attempt of a fenced transaction) around the calling code, if any.
 *
 * In a run, a method with `transaction` on another database is therefore refused, and so is `plainTransaction()`. A
 * `fencedTransaction()` on another database may commit only under the run's own lease. If the run then fails, nothing
 * repeats, and every call gets the error. The `allow` list of `strict` does not apply to the writes of a run.
 *
 * The tasks that a failed run has left running can neither begin a fenced transaction, nor write with TypeORM or a
 * joined client. This has no time limit, so a loop that must outlive a run belongs in `detached()`. The callback of a timer
 * is no such task (see late-timers.ts).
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

/**
 * The strict check.
 *
 * @throws LockUsageError in the code of a run that has not committed. That run then cannot commit either.
 */
export function assertNotInUncommittedBatch(unit: EnclosingUnit | undefined): void {
  if (!unit?.isBatch || !unit.isOwner) return;
  if (unit.state !== 'committed') throw unit.fail(createOwnCommitError(unit.method));
}

/**
 * The lenient check.
 *
 * @throws LockUsageError in a task that a failed run has left running
 */
export function assertNotInFailedBatch(unit: EnclosingUnit | undefined): void {
  const hasEndedInFailure = unit?.acceptsParts === false && unit.failure !== 'none';
  if (hasEndedInFailure) assertNotInUncommittedBatch(unit);
}
