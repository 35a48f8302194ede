import type { BatchStatement, BatchValues } from '../pool/batcher.js';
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

/** Returns one of the values that were passed to `Batcher.add`, for all keys of the batch. Index 0 returns the keys. */
type GetColumn = (index: number) => (string | number)[];

/**
 * Adapts a statement to the batcher. The batcher has a list of values for each key, but the statement takes an array
 * for each parameter.
 *
 * @param run sends the statement. In each row that it returns, `position` is the 1-based index of the row's key
 */
export function createPostgresBatch<C extends string>(
  run: (column: GetColumn) => Promise<TimedResult<Columns<C | 'position'>>>,
): BatchStatement<TimedRow<C>> {
  return {
    async run(batch) {
      const { rows, sent } = await run((index) => batch.map((values) => values[index] as string | number));
      const resultsByKey = new Map<string, TimedRow<C>>();

      for (const row of rows) {
        const [key] = batch[Number(row.position) - 1] as BatchValues;
        resultsByKey.set(key, { row, sent });
      }

      return resultsByKey;
    },
    isRolledBack: (error) => ROLLED_BACK_SQLSTATE.test(String(unwrapDriverError(error).code)),
  };
}
