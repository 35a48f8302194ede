import { systemClock } from './clock.js';

/** A map whose entries expire. Times are in monotonic ms. */
export class ExpiringMap<T> {
  readonly #entries = new Map<string, { readonly value: T; readonly expiresAt: number }>();

  set(key: string, value: T, expiresAt: number): void {
    const now = systemClock.mono();

    // Evicts expired entries in insertion order, up to the first live one.
    for (const [oldKey, entry] of this.#entries) {
      if (entry.expiresAt > now) break;
      this.#entries.delete(oldKey);
    }

    this.#entries.delete(key);
    this.#entries.set(key, { value, expiresAt });
  }

  /** @returns `undefined` if the entry is missing or has expired */
  get(key: string): T | undefined {
    const entry = this.#entries.get(key);
    return entry && entry.expiresAt > systemClock.mono() ? entry.value : undefined;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** Like {@link get}, and removes the entry. */
  take(key: string): T | undefined {
    const value = this.get(key);
    this.#entries.delete(key);
    return value;
  }
}
