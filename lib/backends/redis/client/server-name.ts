import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { RedisOptions } from 'ioredis';

/**
 * Adds the TLS server name (SNI) of a single server, which endpoints that route by name require. ioredis sends none.
 *
 * Node verifies the certificate against that name, and ioredis uses the same TLS options for every host. Clusters and
 * Sentinel deployments therefore get no name.
 */
export function withServerName(options: RedisOptions): RedisOptions {
  if (!options.tls || options.sentinels || options.path) return options;
  const tls = toTlsOptions(options.tls);
  const host = tls.host ?? options.host;
  // A server name must not be an IP address, or end with a dot.
  if (!host || isIP(host)) return options;
  return { ...options, tls: { ...tls, servername: tls.servername ?? host.replace(/\.$/, '') } };
}

/** ioredis also accepts `true`, and the name of one of its TLS profiles. */
export function toTlsOptions(tls: ConnectionOptions | boolean | string | undefined): ConnectionOptions {
  if (typeof tls === 'string') return { profile: tls } as ConnectionOptions;
  return typeof tls === 'object' ? { ...tls } : {};
}
