/*
 * Handles the error of a "doomed" query: one that fails because its transaction had already failed or ended.
 *
 *     } catch {
 *       void this.audit.log('duplicate'); // The server rejects its write, because the first error has aborted the transaction.
 *       throw new ConflictException();
 *     }
 *
 * That write fails only because it has joined the transaction. Like a refusal, its error must not end the process if nobody
 * awaits it (see task-refusals.ts).
 */

import { enclosingTransaction } from '../../../core/async-context/enclosing-transaction.js';
import { tolerateTaskError } from '../../../core/unhandled-errors/task-refusals.js';
import { getFields } from '../../check/result-rows.js';

/** PostgreSQL's code for a statement in an aborted transaction. */
export const IN_FAILED_TRANSACTION = '25P02';

const EXPLANATION =
  'Its query has failed, because that transaction had already failed or ended. Await the query, or start independent work ' +
  'in detached().';

/** Call this with the client's error for a query whose transaction had already failed or ended. */
export function toDoomedQueryError(error: unknown): unknown {
  const transaction = enclosingTransaction.getStore();
  return transaction ? tolerateTaskError(transaction, error as Error, EXPLANATION) : error;
}

/** Like {@link toDoomedQueryError}, but only if PostgreSQL has rejected the query for an aborted transaction. */
export function toQueryError(error: unknown): unknown {
  return getFields(error)['code'] === IN_FAILED_TRANSACTION ? toDoomedQueryError(error) : error;
}

/**
 * Returns a copy of `error` for a doomed query. The whole call may fail with the original, so the original must still
 * end the process if nobody handles it.
 */
export function copyError(error: Error): Error {
  const copy = Object.setPrototypeOf(new Error(error.message), Object.getPrototypeOf(error) as object) as Error;
  return Object.assign(copy, error);
}
