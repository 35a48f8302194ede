import { findSharedDatabase } from '../../backend/shared-database.js';
import { warn } from '../../warnings/warn.js';
import { findStores } from './cache.stores.js';
import type { LockerContext } from '../../lease/context.js';

/** The public properties of the storage adapter from `@keyv/redis`. */
interface RedisAdapter {
  readonly namespace?: string;
  readonly noNamespaceAffectsAll?: boolean;
  /** A node-redis client. Only a client for a single server has `isPubSubActive`. */
  readonly client?: { readonly isPubSubActive?: boolean; readonly options?: object };
}

const reportedAdapters = new WeakSet<RedisAdapter>();

/**
 * Warns, once per store, if `cache.clear()` would delete the locks of a backend. Without a namespace, `@keyv/redis`
 * also clears the keys that other code has written to its database.
 *
 * The check covers only `@keyv/redis` on a single server. It misses Sentinel, a cluster, and two host names for one
 * server.
 */
export function warnIfClearDeletesLocks(cache: unknown, { backend, strict }: LockerContext): void {
  for (const { store } of findStores(cache)) {
    const adapter = Object(store) as RedisAdapter;
    if (adapter.noNamespaceAffectsAll === undefined || adapter.namespace) continue;
    if (adapter.client?.isPubSubActive === undefined) continue;
    const database = findSharedDatabase(backend, adapter.client.options);
    if (database === undefined) continue;
    const message =
      'Calling clear() on the cache would delete held locks and job records, because the cache has no namespace and ' +
      `shares the Redis database ${database} with the locks. Give the cache a ` +
      "`namespace`, as in createKeyv(url, { namespace: 'cache' }) from @keyv/redis, or move the cache to another database.";
    strict?.check('cache-clear-deletes-locks', message);
    if (!reportedAdapters.has(adapter)) warn('cache-clear-deletes-locks', message);
    reportedAdapters.add(adapter);
  }
}
