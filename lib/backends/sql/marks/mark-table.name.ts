import { MARK_TABLE_SUFFIX } from '../../../sql-common/missing-table.js';

/** The longest identifier that every engine accepts. */
const MAX_NAME_LENGTH = 63;

/** Derives the name of the marks table from the name of the lock table. */
export function markTableName(lockTable: string): string {
  return lockTable.slice(0, MAX_NAME_LENGTH - MARK_TABLE_SUFFIX.length) + MARK_TABLE_SUFFIX;
}
