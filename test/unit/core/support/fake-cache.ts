import type { Clock } from '../../../../lib/core/util/clock.js';
import type { RefreshCache } from '../../../../lib/core/recipes/refresh/refresh.cache.js';

/** A cache that all processes of a stage share, unless each has its own. */
export class FakeCache implements RefreshCache {
  readonly #entries = new Map<string, { readonly value: unknown; readonly until: number }>();
  /** Keys of the values that were written, without dates. */
  readonly written: string[] = [];
  /** In place of what the cache does. */
  fault: ((operation: 'get' | 'set', key: string) => unknown) | undefined;
  /** An answer is that old when it arrives. */
  readonly lateAnswers: Promise<unknown>[] = [];

  constructor(
    private readonly clock: Clock,
    /** What a miss answers. */
    private readonly nothing?: null,
  ) {}

  async get(key: string): Promise<unknown> {
    await this.fault?.('get', key);
    const entry = this.#entries.get(key);
    const answer = entry && entry.until > this.clock.mono() ? entry.value : this.nothing;
    await this.lateAnswers.shift();
    return answer;
  }

  async set(key: string, value: unknown, ttlMs = Infinity): Promise<void> {
    await this.fault?.('set', key);
    if (!key.endsWith('#date')) this.written.push(key);
    this.#entries.set(key, { value, until: this.clock.mono() + ttlMs });
  }

  delete(...keys: string[]): void {
    for (const key of keys) this.#entries.delete(key);
  }
}
