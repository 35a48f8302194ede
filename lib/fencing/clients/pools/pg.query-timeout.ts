import { warnOnce } from '../../../core/warnings/warn.js';
import { getFields } from '../../check/result-rows.js';
import { getFindings } from '../../../core/diagnostics/strict-mode.js';

/**
 * When `query_timeout` expires, pg drops a ROLLBACK that still waits in its queue. Call this for a library that then reuses
 * the connection.
 *
 * @param source A connection of pg, or the options of a pool.
 */
export function warnAboutQueryTimeout(library: string, client: object, source: unknown): void {
  const { query_timeout: option, connectionString } = getFields(getFields(source)['connectionParameters'] ?? source);
  const timeout = /[?&]query_timeout=(\d+)/.exec(String(connectionString))?.[1] ?? option;
  if (!Number(timeout)) return;
  const message =
    `The option \`query_timeout\` of pg is unsafe with ${library}: after a timeout, a connection can return to the pool with its ` +
    'transaction open, and later writes on it are lost. Use `statement_timeout` instead.';
  getFindings(client).set('sql-query-timeout', message);
  warnOnce('sql-query-timeout', message);
}
