// A nested transaction in a fenced one is a savepoint, which has no isolation level of its own. With these functions,
// joined.transaction.ts checks that the fenced transaction has at least the level that the nested one asks for.

import type { QueryRunner } from 'typeorm';
import type { SqlEngine } from '../../../../sql-common/engine.js';
import { getDataSource } from '../data-source.js';

/** From the weakest to the strongest. */
const LEVELS = ['READ UNCOMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'];

/**
 * Returns the level of the runner's open transaction.
 *
 * @param requested The level with which it was started, if any.
 */
export async function readIsolation(
  runner: QueryRunner,
  engine: SqlEngine,
  requested: string | undefined,
): Promise<string> {
  if (engine === 'sqlite') return 'SERIALIZABLE';
  // MySQL and MariaDB report only the session's default.
  const known = requested ?? (getDataSource(runner).options as { isolationLevel?: string }).isolationLevel;
  if (known !== undefined) return known;
  const setting = {
    postgres: "current_setting('transaction_isolation')",
    mysql: '@@transaction_isolation',
    mariadb: '@@tx_isolation',
  }[engine];
  const [{ name }] = (await runner.query(`SELECT ${setting} AS name`)) as [{ name: string }];
  return name.toUpperCase().replace('-', ' ');
}

export function isAtLeast(actual: string, wanted: string): boolean {
  return LEVELS.includes(wanted) && LEVELS.indexOf(actual) >= LEVELS.indexOf(wanted);
}
