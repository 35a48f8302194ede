import type { ClientSource } from '../client/client.source.js';
import type { RedisClient } from '../client/redis.client.js';

/** Returns a source that passes each new client to `watch`, before the client has connected. */
export function watchClients(source: ClientSource, watch: (client: RedisClient) => void): ClientSource {
  const create: ClientSource['create'] = (...args) => {
    const client = source.create(...args);
    watch(client);
    return client;
  };

  return { ...source, create };
}
