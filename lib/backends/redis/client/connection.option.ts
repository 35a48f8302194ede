import type { RedisOptions } from 'ioredis';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { toTlsOptions } from './server-name.js';

/**
 * Validates a `connection` without a `url`. If its options have no address, ioredis connects to localhost, where each
 * host can have locks of its own.
 *
 * @throws LockOptionsError if it has no address that ioredis reads. The message quotes no value.
 */
export function parseConnection(connection: unknown): RedisOptions {
  // ioredis gets a copy, which lacks inherited properties such as the `host` of a URL object.
  const options: RedisOptions = { ...(connection as object) };
  if (hasAddress(options)) return options;

  throw new LockOptionsError(
    'connection',
    `has no address that ioredis reads, so locks would be kept on localhost. ${getAdvice(connection)} ` +
      'If that moves the locks, stop the old processes first.',
  );
}

function hasAddress({ host, path, sentinels, Connector, tls }: RedisOptions): boolean {
  if (Connector) return true;
  if (sentinels) return sentinels.length > 0 && sentinels.every((node) => Boolean(node.host));
  return [host, path, toTlsOptions(tls).host].some(Boolean);
}

function getAdvice(connection: unknown): string {
  if (connection instanceof URL || (typeof connection === 'string' && connection !== '')) return 'Pass a URL as `url`.';

  const { url, socket, duplicate, rootNodes, sentinels } = Object(connection) as Readonly<Record<string, unknown>>;
  if (typeof duplicate === 'function') return 'Pass a client as `client`.';
  if (url) return 'Pass `url` next to `connection`.';
  if (socket) return 'Replace the `socket` of node-redis with `host` and `port`.';
  if (Array.isArray(rootNodes ?? connection)) return 'Pass the nodes of a cluster as a redis+cluster:// `url`.';

  const fix = sentinels
    ? 'Give each of the `sentinels` a `host`'
    : 'Set `host`, `path` or `sentinels`, or pass a `url`';
  return `${fix}, and check the environment variable that it comes from. If you mean localhost, name it.`;
}
