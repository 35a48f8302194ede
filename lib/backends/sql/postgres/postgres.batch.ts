import type { BatchStatement } from '../pool/batcher.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { SentAt } from '../table/lock-table.js';
import type { Columns } from '../table/statement.js';
import type { TimedResult } from './postgres.pool.js';

/** Classes of SQLSTATE that prove that the statement did nothing: bad data, a conflict, SQL that the server does not know. */
const ROLLED_BACK = /^(0A|22|23|40|42|54|55|P0)\w{3}$/;

/** The row that a statement has returned for one key. */
export interface TimedRow<C extends string> {
  readonly row: Columns<C>;
  readonly sent: SentAt;
}

/** @param run receives one array per parameter. In the rows that it returns, `position` is the index of the key, from 1 */
export function createPostgresBatch<C extends string>(
  run: (arrays: readonly (string | number)[][]) => Promise<TimedResult<Columns<C | 'position'>>>,
): BatchStatement<TimedRow<C>> {
  return {
    async run(batch) {
      const arrays = batch[0]?.map((_, index) => batch.map((values) => values[index] as string | number)) ?? [];
      const { rows, sent } = await run(arrays);
      return new Map(rows.map((row) => [batch[Number(row.position) - 1]?.[0] ?? '', { row, sent }]));
    },
    isRolledBack: (error) => ROLLED_BACK.test(String(unwrapDriverError(error).code)),
  };
}
