import type { LockerContext } from '../../lease/context.js';
import type { CacheWatchdog } from './cache.watchdog.js';
import type { RefreshCache } from './refresh.cache.js';
import type { RefreshRequest } from './refresh.options.js';
import { parseMetadata, type CacheMetadata, serializeMetadata } from './cache.metadata.js';

/** Appended to a value's cache key to form the key of its metadata. */
const METADATA_SUFFIX = '#date';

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

/**
 * Reads and writes one cached value and its metadata. Cache errors are reported but never thrown, so the caller still
 * gets a value.
 */
export class CacheEntry {
  constructor(
    private readonly context: LockerContext,
    /** The ID of this Locker, written to the metadata. */
    private readonly lockerId: string,
    private readonly cache: RefreshCache,
    private readonly watchdog: CacheWatchdog,
    private readonly key: string,
    private readonly request: RefreshRequest,
  ) {}

  async read(): Promise<CacheSnapshot> {
    const replies = await this.#callCache(
      async () => await Promise.all([this.cache.get(this.key), this.cache.get(this.key + METADATA_SUFFIX)]),
    );
    if (!replies) return { state: 'unknown', value: undefined, metadata: {} };
    const [value, text] = replies;
    const metadata = parseMetadata(text);
    const hasValue = value !== undefined && (value !== null || metadata.isNull === true);
    return { state: hasValue ? this.#classifyAge(metadata) : 'missing', value, metadata };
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
      await this.cache.set(this.key, value, ttlMs);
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
      await this.cache.set(this.key + METADATA_SUFFIX, serializeMetadata({ ...metadata, by: this.lockerId }), ttlMs);
    });
  }

  /** Returns `undefined` if the cache call fails or times out. */
  async #callCache<T>(call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.watchdog.call(call);
    } catch (error) {
      this.context.telemetry.backgroundError(this.request.settings.label, error);
      return undefined;
    }
  }
}
