/*
 * An error alone does not always tell the outcome of its operation. A driver reports a reset or a timeout in the same
 * way whether it was still connecting or had sent the statement, and a failed read may follow a successful write. The
 * code that knows better records the outcome here, and `SqlConnection` reads it when it converts the error.
 */

import type { Diagnosis } from '../../../sql-common/diagnosis.js';

const outcomes = new WeakMap<object, Diagnosis['outcome']>();

/** Records that the error occurred before its statement had a connection. */
export function markAsUnsent(error: Error): Error {
  outcomes.set(Object(error) as object, 'not-applied');
  return error;
}

/** Records that the error occurred after an earlier statement of its operation had changed the row. */
export function markAsPartlyApplied(error: unknown): unknown {
  outcomes.set(Object(error) as object, 'unknown');
  return error;
}

export function getKnownOutcome(error: unknown): Diagnosis['outcome'] | undefined {
  return outcomes.get(error as object);
}
