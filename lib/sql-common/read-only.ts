import { unwrapDriverError } from './diagnosis.js';
import { SERIALIZABLE_ON_STANDBY_ERROR } from './postgres.diagnosis.js';

const READ_ONLY_CODES: ReadonlySet<unknown> = new Set([
  // PostgreSQL
  '25006',
  // MySQL and MariaDB
  'ER_OPTION_PREVENTS_STATEMENT',
  'ER_READ_ONLY_MODE',
  'ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION',
]);

/**
 * Whether an error shows that its connection is read-only, as on a demoted primary. A pool would reuse that connection for
 * as long as it is busy, and only a new one can reach the new primary.
 */
export function isReadOnlyError(error: unknown): boolean {
  const { code, message } = unwrapDriverError(error);
  return READ_ONLY_CODES.has(code) || SERIALIZABLE_ON_STANDBY_ERROR.test(String(message));
}
