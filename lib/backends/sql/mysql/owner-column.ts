/* How owners are encoded in MySQL's `owner` column, which is only 64 characters long. See docs/internals/storage-formats.md. */

import { hash } from 'node:crypto';
import { ENTRY_END, SHARED_PREFIX } from '../table/lock-row.js';

const COLUMN_LENGTH = 64;
/** 60 bits, so two waiters for one key do not collide in practice. */
const NAME_LENGTH = 10;
const HASHED_PREFIX = `${SHARED_PREFIX}#`;
/** Keys cannot contain control characters, so this prefix never collides with a job record. */
const HOLDER_LIST_PREFIX = '\u0001';

const ENTRY_LENGTH = NAME_LENGTH + ENTRY_END.length;
/** The queue has room for another name while the column is at most this long. */
export const MAX_LENGTH_TO_JOIN = COLUMN_LENGTH - ENTRY_LENGTH;
/** The same limit while an overflow marker reserves the last entry for an older waiter. */
export const MAX_LENGTH_IF_RESERVED = MAX_LENGTH_TO_JOIN - ENTRY_LENGTH;

/** Returns the stored name of an exclusive holder or waiter. It is short, so that a queue fits in the column. */
export function toShortName(owner: string): string {
  return sha256(owner).slice(0, NAME_LENGTH);
}

/**
 * Returns the column value for a list of shared holders. A long list is stored in the marks table, and the column has
 * its hash.
 */
export function toOwnerColumn(owner: string): string {
  return exceedsOwnerColumn(owner) ? HASHED_PREFIX + sha256(owner) : owner;
}

export function exceedsOwnerColumn(owner: string): boolean {
  return owner.length > COLUMN_LENGTH;
}

export function isHashed(column: string): boolean {
  return column.startsWith(HASHED_PREFIX);
}

/** Returns the name of the overflow row in the marks table, which stores a key's long list of shared holders. */
export function toHolderListKey(key: string): string {
  return HOLDER_LIST_PREFIX + sha256(key);
}

function sha256(text: string): string {
  return hash('sha256', text, 'base64url');
}
