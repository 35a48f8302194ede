import { createHash } from 'node:crypto';
import { SHARED } from '../table/lock-row.js';

/** What the column of the lock table takes. */
export const COLUMN_LENGTH = 64;
const ELSEWHERE = `${SHARED}#`;
/** No key begins with it. */
const CONTROL = '\u0001';

/**
 * What stands in the lock table for an owner. A text that names several who share the key mostly does not fit in: it stands in the
 * table of marks, and its hash here.
 */
export function columnOf(owner: string): string {
  return isLong(owner) ? ELSEWHERE + hashOf(owner) : owner;
}

export function isLong(owner: string): boolean {
  return owner.length > COLUMN_LENGTH;
}

/** Whether the column has only the hash of the owner. */
export function isElsewhere(column: string): boolean {
  return column.startsWith(ELSEWHERE);
}

/** Under which name the text of this key stands among the marks. */
export function markOf(key: string): string {
  return CONTROL + hashOf(key);
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}
