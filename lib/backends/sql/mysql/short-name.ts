import { hash } from 'node:crypto';
import { NEXT } from '../table/lock-row.js';
import { COLUMN_LENGTH } from './owner-column.js';

/** 60 bits: two waiters of one key never have the same name. */
const LENGTH = 10;

/** What stands in the lock table for who holds a key alone, or waits for it: so several of them fit into the column. */
export function nameOf(owner: string): string {
  return hash('sha256', owner, 'base64url').slice(0, LENGTH);
}

/** One more name fits into the column if there are no more characters than this. */
export const ROOM = COLUMN_LENGTH - LENGTH - NEXT.length;

/** Whether one more name fits in. */
export function hasRoom(column: string): boolean {
  return column.length <= ROOM;
}
