// A task that a fenced transaction has not awaited may query after the transaction has ended. That query is refused.
// This file keeps the error from ending the process if nobody handles it (see task-refusals.ts).

import { findWarningError } from '../../../core/unhandled-errors/rejection-listener.js';
import { LockUsageError } from '../../../core/contract/errors.js';
import { intercept, type Method } from '../../../core/util/intercept.js';
import { getFields } from '../../check/result-rows.js';
import type { Methods } from '../../transaction/client/transaction-client.js';
import { UnitOfWork } from '../../transaction/scope/unit-of-work.js';
import { IN_FAILED_TRANSACTION, toQueryError } from '../../transaction/statements/doomed-query.js';
import { createLateQueryError } from '../../transaction/transaction.errors.js';
import { watchLateQuery } from '../late-query.js';

/** The message of Knex, which MikroORM 6 uses. */
const LATE_QUERY = /Transaction query already complete/;

/** The interceptors are never removed, because a task can outlive its transaction. */
export function watchTasks(driver: Methods<'getConnection', object>): void {
  const connection = driver.getConnection('write');
  intercept(driver, 'convertException', keepRefusal);
  intercept(connection, 'execute', watchStatement);
  intercept(connection, 'transactional', watchSavepoint);
}

/** MikroORM would replace our error with a copy, which would end the process if nobody handled it. */
function keepRefusal(args: unknown[], convert: Method): unknown {
  const [error] = args;
  // The application expects MikroORM's own class for an error of the server.
  if (getFields(error)['code'] === IN_FAILED_TRANSACTION) return toQueryError(convert(...args));
  return error instanceof LockUsageError || findWarningError(error) ? error : convert(...args);
}

function watchStatement(args: unknown[], execute: Method): unknown {
  const transaction = args[3];
  const isInUnit = Boolean(transaction) && UnitOfWork.current() !== undefined;
  return isInUnit ? watchLateQuery(execute(...args), LATE_QUERY) : execute(...args);
}

/** Knex sends the statements of a savepoint itself. */
function watchSavepoint(args: unknown[], run: Method): unknown {
  const parent = getFields(args[1])['ctx'];
  if (parent === undefined || UnitOfWork.current() === undefined) return run(...args);
  return watchLateQuery(refuseAfterRollback(run(...args), parent), LATE_QUERY);
}

/** With Kysely 0.29.10, MikroORM reports success for a savepoint whose transaction has been rolled back. */
async function refuseAfterRollback(savepoint: unknown, parent: unknown): Promise<unknown> {
  const result = await savepoint;
  if (getFields(parent)['isRolledBack'] === true) throw createLateQueryError();
  return result;
}
