/* What the batches of MySQL and MariaDB have in common. */

import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { BatchStatement, BatchValues } from '../pool/batcher.js';
import type { Statement } from '../table/statement.js';
import type { MysqlPool } from './mysql.pool.js';

/**
 * SQLSTATE classes that prove that the statement was rolled back, such as invalid data, a conflict or unsupported SQL.
 */
const ROLLED_BACK_SQLSTATE = /^(0A|22|23|40|42|45)\w{3}$/;
/** These errors also prove a rollback, but their SQLSTATE is HY000. */
const ROLLED_BACK_CODES = new Set(['ER_LOCK_WAIT_TIMEOUT', 'ER_CHECKREAD', 'ER_UNSUPPORTED_PS']);

/** The table stores keys as bytes. Hex encoding protects them from character set conversion. */
export function encodeBatch(batch: readonly BatchValues[]): string {
  return JSON.stringify(batch.map(([key, ...others]) => [Buffer.from(key).toString('hex'), ...others]));
}

export function isRolledBack(error: unknown): boolean {
  const { code, sqlState } = unwrapDriverError(error);
  return ROLLED_BACK_CODES.has(String(code)) || ROLLED_BACK_SQLSTATE.test(String(sqlState));
}

export function createFindLost(pool: MysqlPool, findLost: Statement<'rows', 'key'>): BatchStatement<unknown> {
  return {
    async run(batch) {
      const values = findLost.bind({ rows: encodeBatch(batch) });
      const { result } = await pool.execute({ text: findLost.text, values });
      return new Map((result as unknown[][]).map((row) => [String(findLost.read(row).key), true]));
    },
    isRolledBack,
  };
}
