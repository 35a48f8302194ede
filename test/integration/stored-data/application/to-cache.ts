import type { DeletableCache, RefreshCache } from 'nestjs-locked/core';

/** A cache for `refresh()` that keeps its entries in this object, without expiry. */
export function toCache(entries: Record<string, unknown>): RefreshCache & DeletableCache {
  return {
    get: (key) => Promise.resolve(entries[key]),
    set: (key, value) => Promise.resolve(void (entries[key] = value)),
    del: (key) => Promise.resolve(Reflect.deleteProperty(entries, key)),
  };
}
