import { unwrapDriverError } from './diagnosis.js';

const READ_ONLY_CODES: ReadonlySet<unknown> = new Set([
  '25006',
  'ER_OPTION_PREVENTS_STATEMENT',
  'ER_READ_ONLY_MODE',
  'ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION',
]);

/** Whether PostgreSQL, MySQL or MariaDB has refused a statement because the server or the session is read-only. */
export function isReadOnlyError(error: unknown): boolean {
  return READ_ONLY_CODES.has(unwrapDriverError(error).code);
}
