// Recognises, validates and duplicates the application's node-redis client.

import { LockOptionsError } from '../../../core/contract/errors.js';
import { WITHOUT_MAINTENANCE_NOTICES } from './connection.settings.js';
import type { RedisClient } from './redis.client.js';

type Listener = Parameters<RedisClient['on']>[1];

/**
 * A client of the `redis` package (node-redis). The type is declared here so that applications compile without that
 * package.
 */
export interface NodeRedis {
  readonly isOpen: boolean;
  readonly isReady: boolean;
  readonly isPubSubActive: boolean;
  readonly options: object | undefined;
  sendCommand(command: string[]): Promise<unknown>;
  subscribe(channels: string[], listener: (message: string, channel: string) => void): Promise<unknown>;
  duplicate(options: object): NodeRedis;
  connect(): Promise<unknown>;
  /** node-redis 5 and later. */
  destroy?(): void;
  /** The name of `destroy` in node-redis 4. */
  disconnect?(): Promise<unknown>;
  on(event: string, listener: Listener): unknown;
  once(event: string, listener: Listener): unknown;
  listenerCount(event: string): number;
}

interface NodeRedisOptions {
  readonly socket?: { readonly host?: string; readonly port?: number; readonly path?: string; readonly tls?: boolean };
  readonly database?: number;
  readonly keyPrefix?: string | Buffer | null;
  readonly legacyMode?: boolean;
}

/** Turns off what serves only the application's own commands. */
const DUPLICATE_SETTINGS = {
  ...WITHOUT_MAINTENANCE_NOTICES,
  // The client has already parsed its URL. Parsing it again would undo a password that was assigned since.
  url: undefined,
  // A type mapping would change the replies.
  commandOptions: {},
  commandsQueueMaxLength: undefined,
  // A duplicate would share the cache, and clear it when it closes.
  clientSideCache: undefined,
  emitInvalidate: false,
  disableClientInfo: true,
};

/**
 * Matches only the result of `createClient()`. Clusters, pools and Sentinel clients of node-redis have no subscriptions
 * of their own.
 */
export function isNodeRedis(client: object): client is NodeRedis {
  return 'isPubSubActive' in client && 'sendCommand' in client;
}

export function getNodeRedisOptions(client: NodeRedis): NodeRedisOptions {
  return client.options ?? {};
}

/** @throws LockOptionsError if the client has an option that does not work with locks */
export function assertSupportedOptions(client: NodeRedis): void {
  const { legacyMode, keyPrefix } = getNodeRedisOptions(client);

  // In legacy mode, the commands of node-redis 4 take callbacks. Later versions ignore the option, and have no `v4`.
  if (legacyMode && 'v4' in client) {
    throw new LockOptionsError(
      'client',
      'has `legacyMode`, in which node-redis 4 cannot run locks. Pass `url` instead, or a client without `legacyMode`.',
    );
  }

  // Unlike ioredis, node-redis 6 does not apply the prefix to raw commands, so the two would lock different keys.
  if (keyPrefix?.length) {
    throw new LockOptionsError(
      'client',
      'has a `keyPrefix`, which node-redis does not apply to locks. To keep the current Redis keys, pass ' +
        "`client.duplicate({ keyPrefix: '' })`. To use the prefix, replace `client` with `url` and " +
        '`connection: { keyPrefix }`. That renames the keys, so stop the old processes first.',
    );
  }
}

/** One connection of a duplicate, which is not connected yet. It must be closed at its first error. */
export interface NodeRedisConnection {
  readonly client: NodeRedis;
  close(): void;
}

/** @param login replaces the login of the original's options */
export function duplicateNodeRedis(original: NodeRedis, login: object | undefined): NodeRedisConnection {
  const closing = new AbortController();
  const client = original.duplicate({
    ...DUPLICATE_SETTINGS,
    // node-redis 5 has put the original's password into a provider.
    ...(login && { ...login, credentialsProvider: undefined }),
    socket: {
      ...getNodeRedisOptions(original).socket,
      // The driver cannot close a socket that is still being opened. That socket would keep the process alive.
      signal: closing.signal,
      // A client that gives up by itself can no longer be closed, and stays subscribed to its credentials provider.
      reconnectStrategy: () => 0,
      // In node-redis, this also closes an idle connection.
      socketTimeout: undefined,
    },
  });

  const close = (): void => {
    if (client.isOpen) destroy(client);
    closing.abort();
  };

  return { client, close };
}

function destroy(client: NodeRedis): void {
  if (client.destroy) client.destroy();
  else client.disconnect?.().catch(() => undefined);
}
