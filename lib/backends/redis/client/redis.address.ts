/*
 * Compares Redis connections by their options, without connecting. Two host names for one server are not recognised,
 * except for the names of the loopback interface.
 */

import { setSharedDatabaseFinder } from '../../../core/backend/shared-database.js';

/** Identifies a Redis server and one of its databases. It never contains credentials. */
export interface RedisAddress {
  readonly server: string;
  readonly database: number;
}

/** The ioredis options that select a server and a database. */
export interface AddressOptions {
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly path?: string | undefined;
  readonly db?: number | string | undefined;
}

const LOOPBACK_NAMES = new Set(['localhost', '::1']);

export function toRedisAddress({ host = 'localhost', port = 6379, path, db = 0 }: AddressOptions): RedisAddress {
  const name = host.toLowerCase().replace(/^\[|\]$/g, '');
  return { server: path || `${LOOPBACK_NAMES.has(name) ? '127.0.0.1' : name}:${String(port)}`, database: Number(db) };
}

/** @param options the `options` of a node-redis client, into which the client has already parsed its URL */
export function getNodeRedisAddress(options: object | undefined): RedisAddress {
  const { socket, database } = (options ?? {}) as { readonly socket?: AddressOptions; readonly database?: number };
  return toRedisAddress({ ...socket, db: database });
}

/**
 * Records the databases in which a backend keeps its locks, so that the core can tell whether another client, such as
 * that of a cache, uses one of them. An unknown address is `undefined`.
 */
export function registerRedisAddresses<Backend extends object>(
  backend: Backend,
  addresses: readonly (RedisAddress | undefined)[],
): Backend {
  return setSharedDatabaseFinder(backend, (nodeRedisOptions) => {
    const { server, database } = getNodeRedisAddress(nodeRedisOptions);
    const isShared = addresses.some((address) => address?.server === server && address.database === database);
    return isShared ? `${server}/${String(database)}` : undefined;
  });
}
