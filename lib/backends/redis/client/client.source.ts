import type { OnReadOnly } from './connection.settings.js';
import type { RedisClient } from './redis.client.js';

/** The ioredis exports that the backend uses. They are passed in because ioredis is an optional dependency. */
export type Ioredis = Pick<typeof import('ioredis'), 'Redis' | 'Cluster'>;

/** Provides the clients of a backend. The backend closes only the clients that it creates. */
export interface ClientSource {
  /** Creates a client for the exclusive use of the backend, with the given operation timeout. */
  create(timeoutMs: number, onReadOnly?: OnReadOnly): RedisClient;
  readonly isCluster: boolean;
  /** The client that the user passed in, if any. The backend sends commands through it and never closes it. */
  readonly userClient?: RedisClient | undefined;
}
