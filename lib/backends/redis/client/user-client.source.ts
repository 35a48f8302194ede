import type { Cluster, Redis } from 'ioredis';
import { LockOptionsError } from '../../../core/contract/errors.js';
import type { ClientSource } from './client.source.js';
import type { DatabaseCheck } from './database.guard.js';
import { IoredisDatabaseCheck } from './ioredis.database.js';
import { duplicateClient } from './ioredis.duplicate.js';
import { applyWorkarounds } from './ioredis.workarounds.js';
import { NodeRedisClient } from './node-redis.client.js';
import { NodeRedisDatabaseCheck } from './node-redis.database.js';
import { assertSupportedOptions, isNodeRedis, type NodeRedis } from './node-redis.duplicate.js';

/** All backends of a client share its check, so that their listeners and interceptors do not pile up on it. */
const databaseChecks = new WeakMap<object, DatabaseCheck>();

/**
 * Returns a source whose connections are duplicates of the user's client. No lock is sent through that client itself.
 *
 * @throws LockOptionsError if the client is not supported
 */
export function createSourceFromClient(client: Redis | Cluster | NodeRedis): ClientSource {
  if (isNodeRedis(client)) {
    assertSupportedOptions(client);
    return {
      isCluster: false,
      databaseCheck: getDatabaseCheck(client, () => new NodeRedisDatabaseCheck(client)),
      create: (timeoutMs, onReadOnly) => new NodeRedisClient(client, timeoutMs, onReadOnly),
    };
  }

  if (typeof client.duplicate !== 'function' || typeof client.evalsha !== 'function') {
    throw new LockOptionsError(
      'client',
      'must be an ioredis Redis or Cluster, or the result of createClient() from node-redis.',
    );
  }

  const { isCluster } = client;
  return {
    isCluster,
    // A cluster has only one database.
    databaseCheck: isCluster ? undefined : getDatabaseCheck(client, () => new IoredisDatabaseCheck(client as Redis)),
    create: (timeoutMs, onReadOnly) => applyWorkarounds(duplicateClient(client, timeoutMs, onReadOnly)),
  };
}

function getDatabaseCheck(client: object, create: () => DatabaseCheck): DatabaseCheck {
  const check = databaseChecks.get(client) ?? create();
  databaseChecks.set(client, check);
  return check;
}
