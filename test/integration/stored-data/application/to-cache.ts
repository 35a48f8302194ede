import type { RefreshCache } from 'nestjs-locked/core';

/** A cache for `refresh()` that keeps its entries in this object, without expiry. */
export function toCache(entries: Record<string, unknown>): RefreshCache {
  return {
    get: (key) => Promise.resolve(entries[key]),
    set: (key, value) => Promise.resolve(void (entries[key] = value)),
  };
}
