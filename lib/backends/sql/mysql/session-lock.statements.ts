/* The SQL for the session locks that wake waiters. See `session-locks.ts`. */

import { sqlTag } from '../table/statement.js';

const sql = sqlTag('?');

/**
 * How long one statement waits for a session lock. With the poll that follows, a waiter then sends no more requests than
 * one that polls every 100 ms. It is far below the time after which the connection monitor suspects a connection.
 */
export const BLOCK_MS = 200;

/** Returns the name of the session lock of a queue entry. These names are global on the server. */
export function toSessionLockName(shortName: string): string {
  return `nestjs_locked:${shortName}`;
}

/** Terms that are always 0. Added to a value in a write, they take or release session locks only if the row matches. */
export const LOCK_TERM = '0 * COALESCE(GET_LOCK(:lockName, 0), 0)';
export const UNLOCK_TERM = '0 * COALESCE(RELEASE_ALL_LOCKS(), 0)';

export function sessionLockStatements(isMariadb: boolean) {
  // MySQL rounds the timeout of GET_LOCK to whole seconds, so a hint ends the statement instead.
  const [hint, seconds] = isMariadb ? ['', BLOCK_MS / 1000] : [`/*+ MAX_EXECUTION_TIME(${BLOCK_MS}) */ `, 1];
  return {
    /** Waits until a session lock is free, and does not keep it. It uses no table, so it blocks no other statement. */
    waitForUnlock: sql('lockName')`
SELECT ${hint}${{ isFree: `GET_LOCK(:lockName, ${seconds})` }}, RELEASE_LOCK(:lockName)`,

    unlock: sql()`SELECT RELEASE_ALL_LOCKS()`,
  };
}

export type SessionLockStatements = ReturnType<typeof sessionLockStatements>;
