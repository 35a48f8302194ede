import type { RefreshCache } from '../../../lib/core/recipes/refresh/refresh.cache.js';
import type { Clock } from '../../../lib/core/time/clock.js';

/** An in-memory cache with fault injection. Pass one instance to several lockers to simulate a shared cache. */
export class FakeCache implements RefreshCache {
  readonly #entries = new Map<string, { readonly value: unknown; readonly until: number }>();
  /** The keys of all writes so far, except metadata keys. */
  readonly written: string[] = [];
  /** Awaited before each operation. It can throw to fail the operation, or return a promise to delay it. */
  fault: ((operation: 'get' | 'set', key: string) => unknown) | undefined;
  /** Each `get()` takes the next promise and awaits it after reading, so its result may be outdated on arrival. */
  readonly replyDelays: Promise<unknown>[] = [];

  constructor(
    private readonly clock: Clock,
    /** The value that `get()` returns for a miss. */
    private readonly missValue?: null,
  ) {}

  async get(key: string): Promise<unknown> {
    await this.fault?.('get', key);
    const entry = this.#entries.get(key);
    const reply = entry && entry.until > this.clock.mono() ? entry.value : this.missValue;
    await this.replyDelays.shift();
    return reply;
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
