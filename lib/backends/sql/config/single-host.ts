import { LockOptionsError } from '../../../core/contract/errors.js';

/** The text between the credentials and the path. An `@` after it would mean that it is part of a password. */
const URL_HOSTS = /^[^/]*\/\/(?:[^/?#]*@)?(?<hosts>[^/?#@]*)(?:[/?#][^@]*)?$/s;

/**
 * libpq and the JDBC drivers accept a list of hosts, but pg and mysql2 would look it up as one name.
 *
 * @throws LockOptionsError if `host` is a list
 */
export function assertSingleHost(option: string, host: string): void {
  const isSocketPath = host.startsWith('/');
  if (isSocketPath || !host.includes(',')) return;
  throw new LockOptionsError(
    option,
    'has several hosts, but locks need a single host: that of the writer (the primary). ' +
      'Use a DNS name or a proxy that follows the writer after a failover.',
  );
}

/**
 * Explains why a URL cannot be parsed, if the reason is a list of hosts with ports.
 *
 * @throws LockOptionsError if the URL has several hosts
 */
export function assertNoHostList(option: string, invalidUrl: string): void {
  assertSingleHost(option, URL_HOSTS.exec(invalidUrl)?.groups?.['hosts'] ?? '');
}
