/*
 * `invalidate()` must defeat loads that are already running. It cannot wait for them: a load may hang, lose its lease, or
 * run without the lock. A cache has no compare-and-set either, so it cannot reject their writes. The readers do that:
 *
 * 1. `invalidate()` stores a random ID, the key's new generation, under a cache key that no load writes.
 * 2. A load reads the generation before it starts, and records it in the metadata of its value.
 * 3. A reader treats a value of another generation as missing, and does not join a load of another generation.
 *
 * A load also reads the generation just before and after its write, and skips or undoes the write if it has changed. That
 * protects a newer value, and code that reads the cache without `refresh()`.
 */

import { randomUUID } from 'node:crypto';
import { LockBackendError } from '../../contract/errors.js';
import { METADATA_SUFFIX, parseMetadata, serializeMetadata } from './cache.metadata.js';
import { type CacheAccess, getSharedStore, throwOnStoreError } from './cache.stores.js';
import type { DeletableCache, RefreshCache } from './refresh.cache.js';

/** No value and no metadata can have this suffix, because a key that ends with `#date` is never cached. */
const GENERATION_SUFFIX = METADATA_SUFFIX + METADATA_SUFFIX;

/** How long the cache keeps a generation. A load that takes longer could miss one, so its value is not cached. */
export const GENERATION_TTL_MS = 24 * 60 * 60 * 1000;

/** Many more concurrent invalidations would block the event loop. Fewer would add up the round trips of a distant cache. */
const GROUP_SIZE = 1_000;

/** Returns `undefined` if the key has not been invalidated recently. */
export async function readGeneration(access: CacheAccess, key: string): Promise<string | undefined> {
  return parseMetadata(await getSharedStore(access).get(key + GENERATION_SUFFIX)).generation;
}

/** Does nothing if the cache has no method for it. */
export async function deleteValue(cache: RefreshCache | DeletableCache, key: string): Promise<void> {
  if ('del' in cache && typeof cache.del === 'function') await cache.del(key);
  else if ('delete' in cache && typeof cache.delete === 'function') await cache.delete(key);
}

/** @throws LockBackendError unless the cache has stored a new generation, and has deleted the value */
export async function invalidate(access: CacheAccess, key: string): Promise<void> {
  // The value is deleted in any case, because a full cache may reject only writes.
  const [started] = await Promise.allSettled([startGeneration(access, key)]);
  const [deleted] = await Promise.allSettled([callCache(access, () => deleteValue(access.cache, key))]);
  const failure = [started, deleted].find((result) => result.status === 'rejected');
  if (!failure) return;
  throw new LockBackendError(
    'The cache passed to invalidate() has failed, so it may still return the old value. Check the cache, and call invalidate() again.',
    { key, cause: failure.reason, outcome: 'unknown', transient: true },
  );
}

/** Invalidates each key, even if others fail, and returns the errors. */
export async function invalidateAll(
  access: CacheAccess,
  keys: Iterable<string>,
  isClosing: () => boolean,
): Promise<unknown[]> {
  const remaining = [...keys];
  const errors: unknown[] = [];

  while (remaining.length > 0) {
    // A cache that hangs would make each group wait for a timeout, and a shutdown cannot wait for many groups.
    const sendsRest = errors.length > 0 || isClosing();
    const group = remaining.splice(0, sendsRest ? remaining.length : GROUP_SIZE);
    await Promise.all(group.map((key) => invalidate(access, key).catch((error: unknown) => errors.push(error))));
  }

  return errors;
}

async function startGeneration(access: CacheAccess, key: string): Promise<void> {
  const previous = await callCache(access, () => readGeneration(access, key));
  const metadata = serializeMetadata({ generation: randomUUID() });
  await callCache(access, () => getSharedStore(access).set(key + GENERATION_SUFFIX, metadata, GENERATION_TTL_MS));

  // Some caches hide a failed write. The generation of a concurrent call is as good as that of this one.
  const current = await callCache(access, () => readGeneration(access, key));
  if (current === undefined || current === previous) throw new Error('The cache did not store what was written to it.');
}

function callCache<T>({ stores, watchdog }: CacheAccess, operation: () => T): Promise<Awaited<T>> {
  return watchdog.call(() => throwOnStoreError(stores, operation));
}
