import type { LockerContext } from '../../lease/context.js';
import { type KeyvStore, throwOnStoreError } from './cache.stores.js';
import type { CacheWatchdog } from './cache.watchdog.js';
import type { RefreshCache } from './refresh.cache.js';
import type { RefreshRequest } from './refresh.options.js';
import { parseMetadata, type CacheMetadata, serializeMetadata } from './cache.metadata.js';

/** Appended to a value's cache key to form the key of its metadata. */
export const METADATA_SUFFIX = '#date';

/**
 * Extra time to live for the metadata while a load runs, because a load can take longer than the value's own time to
 * live.
 */
const MAX_LOAD_MS = 60 * 60 * 1000;

/**
 * The metadata outlives its value by this time, so that a late waiter can tell that a short-lived value has expired.
 */
const METADATA_EXTRA_TTL_MS = 60 * 1000;

export interface CacheSnapshot {
  /** `outdated`: older than `fresh` plus `stale`. `unknown`: the cache read failed. */
  readonly state: 'fresh' | 'stale' | 'outdated' | 'missing' | 'unknown';
  readonly value: unknown;
  readonly metadata: CacheMetadata;
}

/** Whether the value can be returned without waiting for a load. */
export function isUsable({ state }: CacheSnapshot): boolean {
  return state === 'fresh' || state === 'stale';
}

/** A cache, and what this process needs in order to call it. */
export interface CacheAccess {
  readonly cache: RefreshCache;
  /** The Keyv stores of the cache, if it has any. All processes share the last one. */
  readonly stores: readonly KeyvStore[];
  readonly watchdog: CacheWatchdog;
}

/**
 * Reads and writes one cached value and its metadata. Cache errors are reported but never thrown, so the caller still
 * gets a value.
 */
export class CacheEntry {
  constructor(
    private readonly context: LockerContext,
    /** The ID of this Locker, written to the metadata. */
    private readonly lockerId: string,
    private readonly access: CacheAccess,
    private readonly key: string,
    private readonly request: RefreshRequest,
  ) {}

  /** Returns a usable value as quickly as possible, even if it is a stale copy in this process's memory. */
  async read(): Promise<CacheSnapshot> {
    const snapshot = await this.#readFrom(this.access.cache);
    return isUsable(snapshot) ? snapshot : await this.#updateFromSharedStore(snapshot);
  }

  /** Also finds a value that another process has just loaded. Use it to decide whether a load is needed. */
  async readLatest(): Promise<CacheSnapshot> {
    const snapshot = await this.#readFrom(this.access.cache);
    return snapshot.state === 'fresh' ? snapshot : await this.#updateFromSharedStore(snapshot);
  }

  /**
   * In a cache with several stores, such as memory in front of Redis, this process's old copy hides a newer value in
   * the shared store. This method replaces the copy.
   */
  async #updateFromSharedStore(local: CacheSnapshot): Promise<CacheSnapshot> {
    const { cache, stores } = this.access;
    const sharedStore = stores.length > 1 ? stores.at(-1) : undefined;
    if (!sharedStore || local.state === 'unknown') return local;
    const shared = await this.#readFrom(sharedStore);
    if (shared.state === 'unknown') return local;
    if (shared.state === 'missing') return local.state === 'missing' ? shared : local;
    const isNewer = local.state === 'missing' || (shared.metadata.at ?? 0) > (local.metadata.at ?? 0);
    if (!isNewer) return local;
    await this.#copyToLocalStores(shared);
    // Reads through the cache again, because its hooks may transform the stored value.
    return await this.#readFrom(cache);
  }

  /**
   * Whether the metadata explains why the value is missing: a load has started and not finished, or the value has
   * expired.
   */
  isMissExpected({ metadata }: CacheSnapshot): boolean {
    return metadata.isLoading === true || (metadata.at !== undefined && this.#classifyAge(metadata) === 'outdated');
  }

  /** Records that a load has started, and keeps the timestamp of the current value. */
  async markLoading({ metadata }: CacheSnapshot): Promise<void> {
    await this.#writeMetadata({ ...metadata, isLoading: true }, this.request.ttlMs + MAX_LOAD_MS);
  }

  /** @returns `false` if the cache write failed */
  async write(value: unknown, previous: CacheSnapshot): Promise<boolean> {
    const { ttlMs } = this.request;
    const isWritten = await this.#callCache(async () => {
      await this.#set(this.key, value, ttlMs);
      return true;
    });
    // The metadata is written last, so that an old value never appears newer than it is.
    const newMetadata = { at: this.context.clock.wall(), isNull: value === null };
    const oldMetadata = previous.state === 'missing' ? {} : previous.metadata;
    await this.#writeMetadata(
      { ...(isWritten ? newMetadata : oldMetadata), isLoading: false },
      ttlMs + METADATA_EXTRA_TTL_MS,
    );
    return isWritten ?? false;
  }

  async #readFrom(source: RefreshCache): Promise<CacheSnapshot> {
    const snapshot = await this.#callCache(async (): Promise<CacheSnapshot> => {
      const [value, text] = await Promise.all([source.get(this.key), source.get(this.key + METADATA_SUFFIX)]);
      const metadata = parseMetadata(text);
      const hasValue = value === null ? metadata.isNull === true && (await this.#isStored()) : value !== undefined;
      return { state: hasValue ? this.#classifyAge(metadata) : 'missing', value, metadata };
    });
    return snapshot ?? { state: 'unknown', value: undefined, metadata: {} };
  }

  /** Tells a cached `null` from a deleted one. cache-manager 6 returns `null` for both, but its stores do not. */
  async #isStored(): Promise<boolean> {
    const { stores } = this.access;
    for (const store of stores) if ((await store.get(this.key)) !== undefined) return true;
    return stores.length === 0;
  }

  /** Copies a value and its metadata to the stores in front of the shared one, for the rest of the value's lifetime. */
  async #copyToLocalStores({ value, metadata }: CacheSnapshot): Promise<void> {
    const ageMs = metadata.at === undefined ? 0 : Math.max(0, this.context.clock.wall() - metadata.at);
    const ttlMs = Math.max(1, Math.ceil(this.request.ttlMs - ageMs));
    await this.#callCache(async () => {
      for (const store of this.access.stores.slice(0, -1)) {
        if ((await store.set(this.key, value, ttlMs)) === false) continue;
        await store.set(this.key + METADATA_SUFFIX, serializeMetadata(metadata), ttlMs + METADATA_EXTRA_TTL_MS);
      }
    });
  }

  /** @throws if the cache reports in any way that the write failed */
  async #set(key: string, value: unknown, ttlMs: number): Promise<void> {
    const { cache, stores } = this.access;
    const result = await throwOnStoreError(stores, () => cache.set(key, value, ttlMs));

    // cache-manager returns the value, which may itself be `false`.
    if (result === false && value !== false) {
      throw new Error('The cache passed to refresh() did not store a value: set() returned false. Check its errors.');
    }
  }

  #classifyAge({ at }: CacheMetadata): 'fresh' | 'stale' | 'outdated' {
    const { freshMs, ttlMs } = this.request;
    // Other code wrote the value, so its age is unknown.
    if (at === undefined) return ttlMs > freshMs ? 'stale' : 'outdated';
    const ageMs = this.context.clock.wall() - at;
    if (ageMs < freshMs) return 'fresh';
    return ageMs < ttlMs ? 'stale' : 'outdated';
  }

  async #writeMetadata(metadata: CacheMetadata, ttlMs: number): Promise<void> {
    await this.#callCache(async () => {
      await this.#set(this.key + METADATA_SUFFIX, serializeMetadata({ ...metadata, by: this.lockerId }), ttlMs);
    });
  }

  /** Returns `undefined` if the cache call fails or times out. */
  async #callCache<T>(call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.access.watchdog.call(call);
    } catch (error) {
      this.context.telemetry.backgroundError(this.request.settings.label, error);
      return undefined;
    }
  }
}
