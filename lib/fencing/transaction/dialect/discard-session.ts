import { warn } from '../../../core/warnings/warn.js';
import type { ClientError } from '../../check/fence.diagnosis.js';
import { hasMethods, type Methods } from '../client/transaction-client.js';
import { isClosedConnection } from '../transaction.errors.js';

/**
 * Closes a connection to MySQL or MariaDB whose session settings could not be restored, or warns if that is not
 * possible. The pool would otherwise reuse a session that is still read-only (see mysql.session.ts).
 *
 * @param connection The result of the adapter's `findConnection`.
 * @param error Why the session could not be restored.
 */
export async function discardSession(connection: unknown, error: ClientError): Promise<void> {
  if (isClosedConnection(error) && !error.isBackInPool) return;

  if (hasMethods(connection, 'destroy')) {
    await (connection as Methods<'destroy'>).destroy();
    return;
  }

  warn(
    'sql-session-not-restored',
    'A fenced transaction could not restore the session of its connection, which may stay read-only in the pool. Reconnect the ' +
      'database client. If the client has its own timeout for transactions, turn that off.',
    String(error.message),
  );
}
