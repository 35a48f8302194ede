// Saves a round trip by sending BEGIN in one message with the fencing check.

import type { DataSource, QueryRunner } from 'typeorm';
import { intercept } from '../../../core/util/intercept.js';

const OPENING = /^(?:START TRANSACTION|SET TRANSACTION ISOLATION LEVEL [A-Z ]+)$/;
const HOOKS = ['beforeTransactionStart', 'afterTransactionStart', 'beforeQuery', 'afterQuery'];

/** Whether the application's code runs around BEGIN. It may rely on the transaction being open, as SET LOCAL does. */
export function isBeginObserved({ subscribers }: DataSource, runner: QueryRunner): boolean {
  const isPatched = Object.hasOwn(runner, 'query') || Object.hasOwn(runner, 'startTransaction');
  return isPatched || subscribers.some((subscriber) => HOOKS.some((hook) => hook in subscriber));
}

/** Calls `start`, and returns the statements that begin the transaction instead of sending them. */
export async function deferBegin(runner: QueryRunner, start: () => Promise<void>): Promise<string[]> {
  const opening: string[] = [];
  const undo = intercept(runner, 'query', async (args, send) => {
    const sql = String(args[0]);
    if (OPENING.test(sql)) return void opening.push(sql);
    // A subclass of the runner sends a statement of its own, so the order must be kept.
    for (const deferred of opening.splice(0)) await send(deferred);
    return await send(...args);
  });
  await start().finally(undo);
  return opening;
}

/** Sends `opening` and `sql` to PostgreSQL in one message, and returns the result of `sql`. */
export async function queryAfterOpening(
  runner: QueryRunner,
  opening: readonly string[],
  sql: string,
): Promise<unknown> {
  if (opening.length === 0) return await runner.query(sql);
  // pg returns one result for each statement, and TypeORM would drop them all.
  const undo = intercept((await runner.connect()) as object, 'query', async (args, send) => {
    const results = await send(...args);
    if (!String(args[0]).includes(sql)) return results;
    // Tools that run each test in a transaction replace the whole message with a SAVEPOINT.
    return Array.isArray(results) ? (results.at(-1) as unknown) : await send(sql);
  });
  return await runner.query([...opening, sql].join('; ')).finally(undo);
}
