/*
 * cache-manager and cacheable keep their values in Keyv stores, and hide details that `refresh()` needs: which store
 * has a value, whether `null` is a value or a miss, and whether a write failed. None of these packages is a dependency,
 * so they are recognised by their public properties.
 */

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

/** The latest error of each store. The wrapper object tells two occurrences of the same error apart. */
const latestErrors = new WeakMap<KeyvStore, { readonly error?: unknown }>();

/**
 * Runs a write, and throws if one of the stores emits an error meanwhile. By default, that event is the only sign of a
 * failed write. The error may belong to a concurrent operation, which only costs one more load.
 */
export async function throwOnStoreError<T>(stores: readonly KeyvStore[], write: () => T): Promise<Awaited<T>> {
  const before = stores.map(getLatestError);
  const result = await write();
  const failure = stores.map(getLatestError).find((latest) => !before.includes(latest));
  if (failure) throw failure.error;
  return result;
}

function getLatestError(store: KeyvStore): { readonly error?: unknown } | undefined {
  if (!latestErrors.has(store)) {
    latestErrors.set(store, {});
    store.on('error', (error) => latestErrors.set(store, { error }));
  }
  return latestErrors.get(store);
}
