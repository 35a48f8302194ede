import type { RedisOptions } from 'ioredis';
import { getNodeRedisAddress, type RedisAddress, toRedisAddress } from './redis.address.js';
import { isNodeRedis } from './node-redis.duplicate.js';
import type { RedisTarget } from './redis.target.js';
import { toTlsOptions } from './server-name.js';

/**
 * Returns the address of a target that has already been validated, or `undefined` for a cluster, a Sentinel URL or a
 * custom connector.
 */
export function getTargetAddress(target: RedisTarget): RedisAddress | undefined {
  const { url, connection, client } = target as {
    readonly url?: string;
    readonly connection?: RedisOptions;
    readonly client?: { readonly isCluster?: boolean; readonly options?: RedisOptions };
  };
  if (url !== undefined) return getUrlAddress(url);
  if (client === undefined) return getIoredisAddress({ ...connection });
  // A cluster of node-redis has `masters`.
  if (client.isCluster || 'masters' in client) return undefined;
  return isNodeRedis(client) ? getNodeRedisAddress(client.options) : getIoredisAddress(client.options ?? {});
}

function getUrlAddress(url: string): RedisAddress | undefined {
  if (!URL.canParse(url)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(url);
  if (protocol !== 'redis:' && protocol !== 'rediss:') return undefined;
  return toRedisAddress({ host: hostname, port: port || undefined, db: pathname.slice(1) });
}

function getIoredisAddress(options: RedisOptions): RedisAddress | undefined {
  const { host, port, path, db, sentinels, name = '' } = options;
  if (options.Connector) return undefined;

  // An address in the TLS options takes precedence.
  const tls = toTlsOptions(options.tls);
  const address = toRedisAddress({ host: tls.host ?? host ?? undefined, port: tls.port ?? port, path, db });
  if (!sentinels) return address;
  const servers = sentinels.map((node) => toRedisAddress({ host: node.host, port: node.port ?? 26379 }).server);
  return { ...address, server: `master ${name} of ${servers.sort().join(',')}` };
}
