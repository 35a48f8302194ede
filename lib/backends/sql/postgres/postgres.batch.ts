import type { BatchStatement } from '../pool/batcher.js';
import { unwrapDriverError } from '../../../sql-common/diagnosis.js';
import type { SentAt } from '../table/lock-table.js';
import type { Columns } from '../table/statement.js';
import type { TimedResult } from './postgres.pool.js';

/**
 * SQLSTATE classes that prove that the statement was rolled back, such as invalid data, a conflict or unsupported SQL.
 */
const ROLLED_BACK_SQLSTATE = /^(0A|22|23|40|42|54|55|P0)\w{3}$/;

/** The result row for one key, with the time at which the statement was sent. */
export interface TimedRow<C extends string> {
  readonly row: Columns<C>;
  readonly sent: SentAt;
}

/**
 * Adapts a statement with array parameters to the batcher.
 *
 * @param run receives one array per parameter. In each row that it returns, `position` is the 1-based index of the key
 */
export function createPostgresBatch<C extends string>(
  run: (arrays: readonly (string | number)[][]) => Promise<TimedResult<Columns<C | 'position'>>>,
): BatchStatement<TimedRow<C>> {
  return {
    async run(batch) {
      const arrays = batch[0]?.map((_, index) => batch.map((values) => values[index] as string | number)) ?? [];
      const { rows, sent } = await run(arrays);
      return new Map(rows.map((row) => [batch[Number(row.position) - 1]?.[0] ?? '', { row, sent }]));
    },
    isRolledBack: (error) => ROLLED_BACK_SQLSTATE.test(String(unwrapDriverError(error).code)),
  };
}
