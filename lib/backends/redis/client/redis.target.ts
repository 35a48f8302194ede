import type { Cluster, Redis, RedisOptions } from 'ioredis';
import { checkDriverVersion } from '../../../core/backend/driver-package.js';
import { LockOptionsError } from '../../../core/contract/errors.js';
import { getClientOptions } from './connection.settings.js';
import { applyWorkarounds } from './ioredis.workarounds.js';
import { isNodeRedis, type NodeRedis, NodeRedisClient } from './node-redis.client.js';
import type { ClientSource, Ioredis } from './redis.connections.js';
import { parseRedisUrl } from './redis.url.js';

export const TARGET_OPTIONS = ['url', 'connection', 'client'];

/** How to connect to Redis. Set exactly one of `url`, `connection` and `client`. */
export type RedisTarget =
  | {
      /**
       * A URL such as `redis://user:password@host:6379/0`, `rediss://…` (TLS), `redis+sentinel://h1,h2/master` or
       * `redis+cluster://h1,h2`. Percent-encode the user name and password.
       */
      readonly url: string;
    }
  | {
      /** ioredis options, for settings that a URL cannot express, such as TLS certificates or a Sentinel password. */
      readonly connection: RedisOptions;
    }
  | {
      /**
       * Your own client: an ioredis `Redis` or `Cluster`, or the result of `createClient()` from node-redis. The
       * backend sends commands through it and never closes it. The client is duplicated once for wake-up notifications,
       * and twice more if `minReplicas` is set.
       */
      readonly client: Redis | Cluster | NodeRedis;
    };

/** The backend relies on `socketTimeout` to close unresponsive connections, which requires this ioredis version. */
const REQUIRED_IOREDIS = { minimum: '5.4.2' };

/**
 * Validates the connection options. Does not connect.
 *
 * @throws LockOptionsError if the options are invalid. The message never contains the URL.
 * @throws LockBackendError if ioredis is too old
 */
export function createClientSource(options: RedisTarget, ioredis: Ioredis): ClientSource {
  checkDriverVersion('ioredis', REQUIRED_IOREDIS, 'redis');
  const { url, connection, client } = options as {
    readonly url?: unknown;
    readonly connection?: RedisOptions;
    readonly client?: Redis | Cluster | NodeRedis;
  };
  if ([url, connection, client].filter((target) => target !== undefined).length !== 1) {
    throw new LockOptionsError('url', 'or `connection` or `client` is required. Set exactly one of them.');
  }
  if (client !== undefined) {
    if (isNodeRedis(client)) {
      const userClient = new NodeRedisClient(client);
      return { userClient, isCluster: false, create: (timeoutMs) => userClient.duplicate(timeoutMs) };
    }
    if (typeof client.duplicate !== 'function' || typeof client.evalsha !== 'function')
      throw new LockOptionsError(
        'client',
        'must be an ioredis Redis or Cluster, or the result of createClient() from node-redis.',
      );
    return {
      userClient: client,
      isCluster: client.isCluster,
      create: (timeoutMs) => applyWorkarounds(duplicateClient(client, timeoutMs)),
    };
  }
  if (connection !== undefined) {
    const settings = { ...connection };
    return {
      isCluster: false,
      create: (timeoutMs) => applyWorkarounds(new ioredis.Redis(getClientOptions(settings, timeoutMs))),
    };
  }
  if (typeof url !== 'string') throw new LockOptionsError('url', 'must be a string, such as redis://localhost:6379.');
  return parseRedisUrl(url, ioredis);
}

/**
 * Creates an independent client for the same server. It connects immediately, and `WakeChannel` handles resubscribing.
 */
function duplicateClient(client: Redis | Cluster, timeoutMs: number): Redis | Cluster {
  if (client.isCluster) return (client as Cluster).duplicate([], { lazyConnect: false });
  // These close an unresponsive connection, and keep a dead socket from delaying the exit of the process.
  const timeouts = { socketTimeout: timeoutMs, disconnectTimeout: 100 };
  return (client as Redis).duplicate({ lazyConnect: false, autoResubscribe: false, ...timeouts });
}
