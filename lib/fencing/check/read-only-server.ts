import { unwrapDriverError } from '../../sql-common/diagnosis.js';
import { SERIALIZABLE_ON_STANDBY_ERROR } from '../../sql-common/postgres.diagnosis.js';

const READ_ONLY_CODES = new Set<unknown>(['25006', 'ER_OPTION_PREVENTS_STATEMENT', 'ER_READ_ONLY_MODE']);

/**
 * Whether an error shows that its connection leads to a read-only server, such as a demoted primary. A pool would reuse
 * that connection for as long as it is busy, and only a new one can reach the new primary.
 */
export function isReadOnlyServer(error: unknown): boolean {
  const { code, message } = unwrapDriverError(error);
  return READ_ONLY_CODES.has(code) || SERIALIZABLE_ON_STANDBY_ERROR.test(String(message));
}
