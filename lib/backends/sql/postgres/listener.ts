import { DRIVER_TIMEOUT_MS } from '../pool/server.js';
import type { PgClient, PgPool } from './postgres.pool.js';

/**
 * A connection to another address than that of the statements, not yet connected. What the URL leaves open is as for the
 * statements: TLS, the user, and that user's password.
 */
export function listenerAt(text: string, pool: PgPool): PgClient {
  // Never connected: it tells what pg makes of options, URLs and the environment.
  const { user, password, ssl } = new pool.Client(pool.options);
  const url = new URL(text);
  if (url.username === '' && user !== undefined) url.username = encodeURIComponent(user);
  const timeouts = { connectionTimeoutMillis: DRIVER_TIMEOUT_MS, query_timeout: DRIVER_TIMEOUT_MS };
  const client = new pool.Client({ ssl, ...timeouts, connectionString: url.href });
  // It may be a function, which no URL can carry.
  if (url.password === '' && client.user === user) client.password = password;
  return client;
}
