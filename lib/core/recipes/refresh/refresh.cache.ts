/**
 * What `refresh()` needs of a cache: `CACHE_MANAGER` of NestJS has it, and cache-manager from version 5 on. All processes must share
 * it.
 */
export interface RefreshCache {
  /** The value, or a promise of it; `undefined` or `null` when there is none. */
  get(key: string): unknown;
  /** The cache may forget the value after `ttlMs`. */
  set(key: string, value: unknown, ttlMs: number): unknown;
}
