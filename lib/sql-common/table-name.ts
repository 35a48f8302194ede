import { LockOptionsError } from '../core/contract/errors.js';

export const DEFAULT_TABLE = 'nestjs_locked';

const IDENTIFIER = /^[A-Za-z_][A-Za-z0-9_]{0,62}$/;

/**
 * Validates a table or schema name. Every name that is interpolated into SQL must pass this check.
 *
 * @throws LockOptionsError if the name is not a plain identifier
 */
export function validateTableName(table: unknown = DEFAULT_TABLE, option = 'table'): string {
  if (typeof table === 'string' && IDENTIFIER.test(table)) return table;
  throw new LockOptionsError(
    option,
    'must consist of 1 to 63 ASCII letters, digits or underscores, and must not start with a digit.',
  );
}
