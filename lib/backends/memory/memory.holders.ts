import type { Hold } from '../../core/contract/backend.js';

export interface Holder {
  /** `undefined` if the holder has released the key, but still counts until `minHold` has passed. */
  owner: string | undefined;
  /** When the holder expires, in monotonic ms. Change it only through {@link Holders}. */
  endsAt: number;
  /** The requested permit limit, or `Infinity` if there is none. */
  readonly permits: number;
  readonly hold: Hold;
}

/** The holders of one key. A grant, a renewal or a release looks at the other holders only if one of them may have expired. */
export class Holders {
  /** By owner. After a release with `minHold`, the map's key is the holder itself, because the owner may acquire again. */
  readonly #holders = new Map<string | Holder, Holder>();
  /** The number of holders for each permit limit. Most keys have none. */
  #limitCounts: Map<number, number> | undefined;
  /** No holder expires before this time. */
  #nextExpiry = Infinity;

  get size(): number {
    return this.#holders.size;
  }

  /** The smallest permit limit of all holders. */
  get limit(): number {
    return this.#limitCounts ? Math.min(...this.#limitCounts.keys()) : Infinity;
  }

  find(owner: string): Holder | undefined {
    return this.#holders.get(owner);
  }

  list(): Holder[] {
    return [...this.#holders.values()];
  }

  add(holder: Holder): void {
    this.#holders.set(holder.owner ?? holder, holder);
    this.#countLimit(holder, 1);
    this.#nextExpiry = Math.min(this.#nextExpiry, holder.endsAt);
  }

  renew(holder: Holder, endsAt: number): void {
    holder.endsAt = endsAt;
    this.#nextExpiry = Math.min(this.#nextExpiry, endsAt);
  }

  /** The holder counts for another `keepMs`, without an owner. */
  release(holder: Holder, now: number, keepMs: number): void {
    this.#remove(holder);
    holder.owner = undefined;
    holder.endsAt = now + keepMs;
    if (keepMs > 0) this.add(holder);
  }

  dropExpired(now: number): void {
    if (now < this.#nextExpiry) return;
    this.#nextExpiry = Infinity;

    for (const holder of this.#holders.values()) {
      if (now < holder.endsAt) this.#nextExpiry = Math.min(this.#nextExpiry, holder.endsAt);
      else this.#remove(holder);
    }
  }

  #remove(holder: Holder): void {
    this.#holders.delete(holder.owner ?? holder);
    this.#countLimit(holder, -1);
  }

  #countLimit({ permits }: Holder, change: 1 | -1): void {
    if (permits === Infinity) return;
    const counts = (this.#limitCounts ??= new Map<number, number>());
    const count = (counts.get(permits) ?? 0) + change;
    if (count > 0) counts.set(permits, count);
    else counts.delete(permits);
  }
}
