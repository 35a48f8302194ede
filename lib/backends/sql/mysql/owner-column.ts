/* How owners are encoded in MySQL's `owner` column, which is only 64 characters long. See docs/storage-formats.md. */

import { hash } from 'node:crypto';
import { ENTRY_END, SHARED_PREFIX } from '../table/lock-row.js';

const COLUMN_LENGTH = 64;
/** 60 bits, so two waiters for one key do not collide in practice. */
const NAME_LENGTH = 10;
const HASHED = `${SHARED_PREFIX}#`;
/** Keys cannot contain control characters, so this prefix never collides with a job record. */
const CONTROL = '\u0001';

/** The queue has room for another name while the column is at most this long. */
export const MAX_LENGTH_TO_JOIN = COLUMN_LENGTH - NAME_LENGTH - ENTRY_END.length;

/** The short name of an exclusive holder or waiter, so that a queue fits into the column. */
export function toShortName(owner: string): string {
  return hashOf(owner).slice(0, NAME_LENGTH);
}

/** The column value for a list of shared holders. A long list is stored in the marks table, and the column has its hash. */
export function toOwnerColumn(owner: string): string {
  return exceedsOwnerColumn(owner) ? HASHED + hashOf(owner) : owner;
}

export function exceedsOwnerColumn(owner: string): boolean {
  return owner.length > COLUMN_LENGTH;
}

export function isHashed(column: string): boolean {
  return column.startsWith(HASHED);
}

/** The name of the row in the marks table that stores a key's long list of holders. */
export function toHolderListKey(key: string): string {
  return CONTROL + hashOf(key);
}

function hashOf(text: string): string {
  return hash('sha256', text, 'base64url');
}
