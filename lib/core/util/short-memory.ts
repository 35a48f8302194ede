import { systemClock } from './clock.js';

/** Remembers things until a time, or until they are taken. Times are monotonic ms. */
export class ShortMemory<T> {
  readonly #all = new Map<string, { readonly thing: T; readonly until: number }>();

  keep(name: string, thing: T, until: number): void {
    const now = systemClock.mono();
    // Oldest first: nobody has taken what has run out.
    for (const [old, kept] of this.#all) {
      if (kept.until > now) break;
      this.#all.delete(old);
    }
    this.#all.delete(name);
    this.#all.set(name, { thing, until });
  }

  has(name: string): boolean {
    const kept = this.#all.get(name);
    return kept !== undefined && kept.until > systemClock.mono();
  }

  /** `undefined`: there is none, or it has run out. */
  take(name: string): T | undefined {
    const kept = this.#all.get(name);
    this.#all.delete(name);
    return kept && kept.until > systemClock.mono() ? kept.thing : undefined;
  }
}
