import { systemClock } from './clock.js';

/** Remembers things until a time, or until they are taken. Times are monotonic ms. */
export class ExpiringMap<T> {
  readonly #all = new Map<string, { readonly thing: T; readonly until: number }>();

  set(name: string, thing: T, until: number): void {
    const now = systemClock.mono();
    // Oldest first: nobody has taken what has run out.
    for (const [old, kept] of this.#all) {
      if (kept.until > now) break;
      this.#all.delete(old);
    }
    this.#all.delete(name);
    this.#all.set(name, { thing, until });
  }

  /** @returns `undefined` if the entry is missing or has expired */
  get(name: string): T | undefined {
    const kept = this.#all.get(name);
    return kept && kept.until > systemClock.mono() ? kept.thing : undefined;
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  /** Like {@link get}, and removes the entry. */
  take(name: string): T | undefined {
    const thing = this.get(name);
    this.#all.delete(name);
    return thing;
  }
}
