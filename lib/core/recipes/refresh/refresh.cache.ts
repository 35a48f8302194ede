/**
 * The cache interface that `refresh()` needs. NestJS's `CACHE_MANAGER` and `cache-manager` 5 or later implement it. All
 * processes must use the same shared cache.
 *
 * `refresh()` also supports cache-manager 6 or later with several `stores`, and cacheable with a `secondary` store. A
 * value is still loaded once per expiry, but `nonBlocking` can cause an extra load.
 *
 * If `get` returns `null` for a miss, deleting a cached `null` has no effect, so use `invalidate()`. This does not
 * apply to cache-manager 6 or later, Keyv or cacheable.
 */
export interface RefreshCache {
  /** Returns the value or a promise of it. A miss is `undefined` or `null`. */
  get(key: string): unknown;
  /** Stores the value. The cache may evict it after `ttlMs`. Throws or returns `false` if the write failed. */
  set(key: string, value: unknown, ttlMs: number): unknown;
}

/** The cache interface that `invalidate()` needs. cache-manager has `del`, and Keyv and cacheable have `delete`. */
export type DeletableCache = RefreshCache &
  (
    | {
        /** Removes the value. Throws if that fails. */
        del(key: string): unknown;
      }
    | {
        /** Removes the value. Throws if that fails. */
        delete(key: string): unknown;
      }
  );
