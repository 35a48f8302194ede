import type { LockerContext } from '../../lease/context.js';
import type { CacheLink } from './cache.link.js';
import type { RefreshCache } from './refresh.cache.js';
import type { RefreshRequest } from './refresh.options.js';
import { readDate, type ValueDate, writeDate } from './value.date.js';

/** Behind the key of a value: where its date is. */
const DATE = '#date';

/** A load may take longer than its value is kept. So long others see that it has begun. */
const LONGEST_LOAD_MS = 60 * 60 * 1000;

/** A date outlives its value: who comes late to a value that is kept only for a moment sees why it is gone. */
const AFTERLIFE_MS = 60 * 1000;

export interface Found {
  /** `outdated`: older than its caller allows; `unknown`: the cache has failed. */
  readonly state: 'fresh' | 'stale' | 'outdated' | 'missing' | 'unknown';
  readonly value: unknown;
  readonly date: ValueDate;
}

/** Whether it can be returned to everybody. */
export function isOfUse({ state }: Found): boolean {
  return state === 'fresh' || state === 'stale';
}

/** One value in a cache, and its date. A cache that fails is no reason to fail: whoever asks gets a value all the same. */
export class CacheEntry {
  constructor(
    private readonly context: LockerContext,
    /** Who writes. */
    private readonly by: string,
    private readonly cache: RefreshCache,
    private readonly link: CacheLink,
    private readonly key: string,
    private readonly request: RefreshRequest,
  ) {}

  async read(): Promise<Found> {
    const both = await this.#try(
      async () => await Promise.all([this.cache.get(this.key), this.cache.get(this.key + DATE)]),
    );
    if (!both) return { state: 'unknown', value: undefined, date: {} };
    const [value, text] = both;
    const date = readDate(text);
    const hasValue = value !== undefined && (value !== null || date.isNull === true);
    return { state: hasValue ? this.#ageOf(date) : 'missing', value, date };
  }

  /** Whether the date says why there is no value: it is being loaded, or its time was over. */
  explains({ date }: Found): boolean {
    return date.isLoading === true || (date.at !== undefined && this.#ageOf(date) === 'outdated');
  }

  /** Tells the others that a load has begun, and leaves the date of the present value as it is. */
  async begin({ date }: Found): Promise<void> {
    await this.#date({ ...date, isLoading: true }, this.request.keepMs + LONGEST_LOAD_MS);
  }

  /** @returns `false`: the cache has refused it */
  async put(value: unknown, before: Found): Promise<boolean> {
    const { keepMs } = this.request;
    const isKept = await this.#try(async () => {
      await this.cache.set(this.key, value, keepMs);
      return true;
    });
    // The date last: a value must not look newer than it is.
    const isNew = { at: this.context.clock.wall(), isNull: value === null };
    const asBefore = before.state === 'missing' ? {} : before.date;
    await this.#date({ ...(isKept ? isNew : asBefore), isLoading: false }, keepMs + AFTERLIFE_MS);
    return isKept ?? false;
  }

  #ageOf({ at }: ValueDate): 'fresh' | 'stale' | 'outdated' {
    const { freshMs, keepMs } = this.request;
    // Other code has put it there, and nobody knows when.
    if (at === undefined) return keepMs > freshMs ? 'stale' : 'outdated';
    const ageMs = this.context.clock.wall() - at;
    if (ageMs < freshMs) return 'fresh';
    return ageMs < keepMs ? 'stale' : 'outdated';
  }

  async #date(date: ValueDate, ttlMs: number): Promise<void> {
    await this.#try(async () => {
      await this.cache.set(this.key + DATE, writeDate({ ...date, by: this.by }), ttlMs);
    });
  }

  /** `undefined`: the cache has failed. */
  async #try<T>(call: () => Promise<T>): Promise<T | undefined> {
    try {
      return await this.link.call(call);
    } catch (error) {
      this.context.telemetry.trouble(this.request.settings.label, error);
      return undefined;
    }
  }
}
