import type { LockerContext } from '../../lease/context.js';
import type { CacheWatchdog } from './cache.watchdog.js';
import type { RefreshCache } from './refresh.cache.js';
import type { RefreshRequest } from './refresh.options.js';
import { parseMetadata, type CacheMetadata, serializeMetadata } from './cache.metadata.js';

/** Behind the key of a value: where its date is. */
const DATE = '#date';

/** A load may take longer than its value is kept. So long others see that it has begun. */
const LONGEST_LOAD_MS = 60 * 60 * 1000;

/** A date outlives its value: who comes late to a value that is kept only for a moment sees why it is gone. */
const AFTERLIFE_MS = 60 * 1000;

export interface CacheSnapshot {
  /** `outdated`: older than its caller allows; `unknown`: the cache has failed. */
  readonly state: 'fresh' | 'stale' | 'outdated' | 'missing' | 'unknown';
  readonly value: unknown;
  readonly metadata: CacheMetadata;
}

/** Whether it can be returned to everybody. */
export function isUsable({ state }: CacheSnapshot): boolean {
  return state === 'fresh' || state === 'stale';
}

/** One value in a cache, and its date. A cache that fails is no reason to fail: whoever asks gets a value all the same. */
export class CacheEntry {
  constructor(
    private readonly context: LockerContext,
    /** Who writes. */
    private readonly by: string,
    private readonly cache: RefreshCache,
    private readonly link: CacheWatchdog,
    private readonly key: string,
    private readonly request: RefreshRequest,
  ) {}

  async read(): Promise<CacheSnapshot> {
    const both = await this.#try(
      async () => await Promise.all([this.cache.get(this.key), this.cache.get(this.key + DATE)]),
    );
    if (!both) return { state: 'unknown', value: undefined, metadata: {} };
    const [value, text] = both;
    const date = parseMetadata(text);
    const hasValue = value !== undefined && (value !== null || date.isNull === true);
    return { state: hasValue ? this.#ageOf(date) : 'missing', value, metadata: date };
  }

  /** Whether the date says why there is no value: it is being loaded, or its time was over. */
  isMissExpected({ metadata: date }: CacheSnapshot): boolean {
    return date.isLoading === true || (date.at !== undefined && this.#ageOf(date) === 'outdated');
  }

  /** Tells the others that a load has begun, and leaves the date of the present value as it is. */
  async markLoading({ metadata: date }: CacheSnapshot): Promise<void> {
    await this.#date({ ...date, isLoading: true }, this.request.ttlMs + LONGEST_LOAD_MS);
  }

  /** @returns `false`: the cache has refused it */
  async write(value: unknown, before: CacheSnapshot): Promise<boolean> {
    const { ttlMs: keepMs } = this.request;
    const isKept = await this.#try(async () => {
      await this.cache.set(this.key, value, keepMs);
      return true;
    });
    // The date last: a value must not look newer than it is.
    const isNew = { at: this.context.clock.wall(), isNull: value === null };
    const asBefore = before.state === 'missing' ? {} : before.metadata;
    await this.#date({ ...(isKept ? isNew : asBefore), isLoading: false }, keepMs + AFTERLIFE_MS);
    return isKept ?? false;
  }

  #ageOf({ at }: CacheMetadata): 'fresh' | 'stale' | 'outdated' {
    const { freshMs, ttlMs: keepMs } = this.request;
    // Other code has put it there, and nobody knows when.
    if (at === undefined) return keepMs > freshMs ? 'stale' : 'outdated';
    const ageMs = this.context.clock.wall() - at;
    if (ageMs < freshMs) return 'fresh';
    return ageMs < keepMs ? 'stale' : 'outdated';
  }

  async #date(date: CacheMetadata, ttlMs: number): Promise<void> {
    await this.#try(async () => {
      await this.cache.set(this.key + DATE, serializeMetadata({ ...date, by: this.by }), ttlMs);
    });
  }

  /** `undefined`: the cache has failed. */
  async #try<T>(call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.link.call(call);
    } catch (error) {
      this.context.telemetry.backgroundError(this.request.settings.label, error);
      return undefined;
    }
  }
}
