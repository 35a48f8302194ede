/*
 * cache-manager and cacheable keep their values in Keyv stores, and hide details that `refresh()` needs: which store
 * has a value, whether `null` is a value or a miss, and whether a write failed. None of these packages is a dependency,
 * so they are recognised by their public properties.
 */

import { ContextSlot } from '../../async-context/context-slot.js';
import type { CacheWatchdog } from './cache.watchdog.js';
import type { RefreshCache } from './refresh.cache.js';

/** A Keyv instance. Its `get` returns `undefined` for a miss. */
export interface KeyvStore extends RefreshCache {
  /** The storage adapter, such as a `KeyvRedis`. */
  readonly store?: unknown;
  on(event: 'error', listener: (error: unknown) => void): unknown;
}

/** Returns the Keyv stores of a cache in the order in which it reads them, or none for any other kind of cache. */
export function findStores(cache: unknown): KeyvStore[] {
  if (typeof cache !== 'object' || cache === null) return [];
  if ('primary' in cache && 'secondary' in cache) return [cache.primary, cache.secondary].flatMap(findStores);
  if ('stores' in cache && Array.isArray(cache.stores)) return cache.stores.flatMap(findStores);
  return ['get', 'set', 'on', 'hooks', 'stats'].every((name) => name in cache) ? [cache as KeyvStore] : [];
}

/** A cache, and what this process needs in order to call it. */
export interface CacheAccess {
  readonly cache: RefreshCache;
  /** The Keyv stores of the cache, if it has any. All processes share the last one. */
  readonly stores: readonly KeyvStore[];
  readonly watchdog: CacheWatchdog;
}

/** Returns the part of the cache that all processes share. */
export function getSharedStore({ cache, stores }: CacheAccess): RefreshCache {
  return stores.at(-1) ?? cache;
}

interface WriteErrors {
  first?: { readonly error: unknown };
}

/** The errors of the write that is running in the current asynchronous context. */
const writeErrors = new ContextSlot<WriteErrors>();
const watchedStores = new WeakSet<KeyvStore>();

/**
 * Runs a write, and throws if it makes one of the stores emit an error. By default, that event is the only sign of a
 * failed write. The event does not name a key, so its asynchronous context tells which operation has failed.
 */
export async function throwOnStoreError<T>(stores: readonly KeyvStore[], write: () => T): Promise<Awaited<T>> {
  for (const store of stores) {
    if (!watchedStores.has(store)) store.on('error', recordWriteError);
    watchedStores.add(store);
  }

  const errors: WriteErrors = {};
  const result = await writeErrors.run(errors, write);
  if (errors.first) throw errors.first.error;
  return result;
}

function recordWriteError(error: unknown): void {
  const errors = writeErrors.getStore();
  // Keeps only one error, because a connection that the write has opened stays in its context.
  if (errors) errors.first ??= { error };
}
