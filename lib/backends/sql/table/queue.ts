/*
 * The queue of exclusive waiters on PostgreSQL, MySQL and MariaDB. SQLite has no queue.
 *
 * The `owner` column lists the holder and then the waiters in arrival order: `holder|first|second|`. An acquire
 * statement that finds the key held appends the waiter's name. A release removes the holder's name, which hands the key
 * to the first waiter for a short time (a provisional grant). That waiter confirms the grant with `acquire` before it
 * starts work.
 *
 * Invariants:
 * - Only the first name holds the key. A handoff is one statement, so no other process can take the key in between.
 * - A crashed waiter blocks the queue for at most PROVISIONAL_GRANT_MS. A waiter that then takes the expired key drops
 *   the entries ahead of its own.
 * - A waiter does not join the queue if the queue is full, its lease is short, or it wants a shared lock. It writes a
 *   wait marker (an expiry time in `wanted_until`) instead. A release that finds such a marker erases the queue and
 *   frees the key, so those waiters are not starved. On MySQL and MariaDB, a full queue is kept: see
 *   `mysql/overflow-waiters.ts`.
 *
 * The statements are in each engine's folder. docs/internals/storage-formats.md describes the stored data.
 *
 * A queue entry outlives one wait, because the next attempt follows immediately. The entry is cancelled when no local
 * caller is left. If a holder dies, its key goes to the first process that requests it after the lease.
 */

import { ENTRY_END } from './lock-row.js';

/** For this long, the row that a waiter saw when it joined the queue can replace its first poll. */
export const JOINED_ROW_TTL_MS = 50;

/** Whether this `owner` column is in the queue format. The queue may be empty or full. */
export function hasQueue(owner: string): boolean {
  return owner.endsWith(ENTRY_END);
}

/** Returns the name before `name` in an `owner` column; `undefined` if `name` is the holder, or is not queued. */
export function findEntryAhead(name: string, owner: string): string | undefined {
  const names = owner.split(ENTRY_END);
  return names[names.indexOf(name) - 1];
}

/**
 * Counts the waiters ahead of `name` in an `owner` column. A name that is not queued counts as last. Returns -1 for the
 * holder.
 */
export function countWaitersAhead(name: string, owner: string): number {
  // The final terminator leaves an empty last element.
  const names = owner.split(ENTRY_END).slice(0, -1);
  const index = names.indexOf(name);
  return (index < 0 ? names.length : index) - 1;
}
