/*
 * If a transaction has ended, some clients refuse its queries themselves, before this package sees them. Like our own
 * refusals, their error must not end the process if it belongs to a task that nobody awaits. The task gets the error
 * unchanged.
 */

import { tolerateTaskError } from '../../core/unhandled-errors/task-refusals.js';
import { UnitOfWork } from '../transaction/scope/unit-of-work.js';

/** On MySQL and MariaDB, the session is read-only from this package's COMMIT or ROLLBACK until that of the client. */
const READ_ONLY = 'Cannot execute statement in a READ ONLY transaction';

const EXPLANATION =
  'Its query was refused, because the transaction had ended. Add `await` to every query in the transaction callback.';

/**
 * Passes on the reply to a query of a transaction. Call it in the async context of that query.
 *
 * @param refusal Matches the client's message for a transaction that has ended. Few clients have a code for that.
 */
export async function watchLateQuery(reply: unknown, refusal: RegExp): Promise<unknown> {
  try {
    return await reply;
  } catch (error) {
    tolerateLateQuery(UnitOfWork.current(), error, refusal);
    throw error;
  }
}

/** Like {@link watchLateQuery}, for a client whose reply cannot be replaced. */
export function tolerateLateQuery(unit: UnitOfWork | undefined, error: unknown, refusal: RegExp): void {
  // `acceptsParts` means that the callback or its joined work is still running, so the error has another cause.
  if (!unit || unit.acceptsParts || !(error instanceof Error)) return;
  const isRefused = refusal.test(error.message) || error.message.includes(READ_ONLY);
  if (isRefused) tolerateTaskError(unit, error, EXPLANATION);
}
