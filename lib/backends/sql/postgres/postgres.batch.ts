import type { BatchStatement } from '../pool/batches.js';
import { driverErrorOf } from '../../../sql-common/diagnosis.js';
import type { SentResult } from './postgres.pool.js';

/** Classes of SQLSTATE that prove that the statement did nothing: bad data, a conflict, SQL that the server does not know. */
const ROLLED_BACK = /^(0A|22|23|40|42|54|55|P0)\w{3}$/;

/** What the statement has returned for one key. */
export interface SentRow extends Pick<SentResult, 'sent'> {
  readonly row: readonly unknown[];
}

/** @param run gets one array for each column. Each row that it returns begins with the position of its key, from 1 */
export function postgresBatch(run: (columns: readonly unknown[]) => Promise<SentResult>): BatchStatement<SentRow> {
  return {
    async run(batch) {
      const columns = batch[0]?.map((_, column) => batch.map((values) => values[column])) ?? [];
      const { rows, sent } = await run(columns);
      return new Map(rows.map((row) => [batch[Number(row[0]) - 1]?.[0] ?? '', { row, sent }]));
    },
    isRolledBack: (error) => ROLLED_BACK.test(String(driverErrorOf(error).code)),
  };
}
