/**
 * The cache interface that `refresh()` needs. NestJS's `CACHE_MANAGER` and `cache-manager` 5 or later implement it. All
 * processes must use the same shared cache.
 */
export interface RefreshCache {
  /** Returns the value or a promise of it. A miss is `undefined` or `null`. */
  get(key: string): unknown;
  /** Stores the value. The cache may evict it after `ttlMs`. Throws or returns `false` if the write failed. */
  set(key: string, value: unknown, ttlMs: number): unknown;
}
