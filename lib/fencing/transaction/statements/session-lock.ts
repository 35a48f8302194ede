import type { SqlEngine } from '../../../sql-common/engine.js';
import { removeQuotedText } from './sql-text.js';

const ON_POSTGRES = /\bpg_(?:try_)?advisory_lock(?:_shared)?\s*\(/i;
const ON_MYSQL = /\bGET_LOCK\s*\(/i;
const MENTIONS_LOCK = /advisory_lock|GET_LOCK/i;

/** Whether the SQL visibly takes a lock that belongs to the session. It does not look into functions or procedures. */
export function takesSessionLock(sql: string, engine: SqlEngine): boolean {
  if (engine === 'sqlite') return false;
  const call = engine === 'postgres' ? ON_POSTGRES : ON_MYSQL;
  return MENTIONS_LOCK.test(sql) && call.test(removeQuotedText(sql, engine));
}
