import type { Cluster, Redis, RedisOptions } from 'ioredis';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { checkDriverVersion } from '../../../core/backend/driver-package.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { CONNECTION_SETTINGS } from './connection.settings.js';
import { applyWorkarounds } from './ioredis.workarounds.js';
import { isNodeRedis, type NodeRedis, NodeRedisClient } from './node-redis.client.js';
import type { ClientSource, Ioredis } from './redis.connections.js';
import { parseRedisUrl } from './redis.url.js';

export const TARGET_OPTIONS = ['url', 'connection', 'client'];

/** How to reach Redis: exactly one of the three. */
export type RedisTarget =
  | {
      /** `redis://user:password@host:6379/0`, `rediss://…`, `redis+sentinel://h1,h2/master`, `redis+cluster://h1,h2`. */
      readonly url: string;
    }
  | {
      /** ioredis options, for what a URL cannot say: TLS certificates, sentinel passwords. */
      readonly connection: RedisOptions;
    }
  | {
      /**
       * Your own client: one of ioredis, its Cluster, or what `createClient()` of node-redis returns. Commands go through it, it is
       * duplicated once to listen, and never closed.
       */
      readonly client: Redis | Cluster | NodeRedis;
    };

/** Since then it cuts a connection that died in silence (`socketTimeout`). */
const NEEDED = { minimum: '5.4.2' };

/** @throws LockOptionsError which never contains the URL; LockBackendError when ioredis is too old */
export function createClientSource(options: RedisTarget, ioredis: Ioredis): ClientSource {
  checkDriverVersion('ioredis', NEEDED, 'redis');
  const { url, connection, client } = options as {
    readonly url?: unknown;
    readonly connection?: RedisOptions;
    readonly client?: Redis | Cluster | NodeRedis;
  };
  if ([url, connection, client].filter((target) => target !== undefined).length !== 1) {
    throw new LockOptionsError('url', 'or `connection` or `client` must be given, and only one of them.');
  }
  if (client !== undefined) {
    if (isNodeRedis(client)) {
      const given = new NodeRedisClient(client);
      return { userClient: given, isCluster: false, create: () => given.duplicate() };
    }
    if (typeof client.duplicate !== 'function' || typeof client.evalsha !== 'function')
      throw new LockOptionsError('client', 'must be a client or a cluster of ioredis, or a client of node-redis.');
    return { userClient: client, isCluster: client.isCluster, create: () => applyWorkarounds(duplicateOf(client)) };
  }
  if (connection !== undefined) {
    const settings = { ...CONNECTION_SETTINGS, ...connection };
    return { isCluster: false, create: () => applyWorkarounds(new ioredis.Redis(settings)) };
  }
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string.');
  return parseRedisUrl(url, ioredis);
}

/** A connection that died in silence is cut, and one that has ended does not keep the process. */
const FOUND_OUT = { socketTimeout: OPERATION_TIMEOUT_MS, disconnectTimeout: 100 };

/** The same server, but with a life of its own: it connects when made, and is subscribed by us. */
function duplicateOf(client: Redis | Cluster): Redis | Cluster {
  if (client.isCluster) return (client as Cluster).duplicate([], { lazyConnect: false });
  return (client as Redis).duplicate({ lazyConnect: false, autoResubscribe: false, ...FOUND_OUT });
}
