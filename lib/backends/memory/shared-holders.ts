import type { Hold, StoredHold } from '../../core/contract/backend.js';
import { permitLimit, nextPermitAt, type SharedHolder } from '../../core/util/permits.js';

interface HolderEntry extends SharedHolder {
  /** When this holder's lease expires, in monotonic ms. */
  endsAt: number;
  readonly hold: Hold;
}

/** The shared holders of one key. Each holder has its own expiry. */
export class SharedHolders {
  /** Keyed by owner. A released holder that still counts because of `minHold` has a unique symbol as its key. */
  readonly #holders = new Map<string | symbol, HolderEntry>();

  constructor(
    /** The highest fencing token that may have been used. */
    public lastToken: number,
  ) {}

  /** When the last holder expires and the key becomes free, in monotonic ms. */
  get expiresAt(): number {
    return Math.max(-Infinity, ...[...this.#holders.values()].map(({ endsAt }) => endsAt));
  }

  findLive(owner: string, now: number): HolderEntry | undefined {
    this.#removeExpired(now);
    return this.#holders.get(owner);
  }

  effectiveLimit(permits: number): number {
    return permitLimit([...this.#holders.values()], permits);
  }

  availableAt(permits: number, now: number): number {
    this.#removeExpired(now);
    return nextPermitAt([...this.#holders.values()], permits, now);
  }

  describe(now: number): StoredHold[] {
    this.#removeExpired(now);
    return [...this.#holders].map(([owner, { hold, endsAt }]) => ({
      mode: 'shared',
      token: typeof owner === 'string' ? hold.first : undefined,
      remainingMs: endsAt - now,
    }));
  }

  add(owner: string, holder: HolderEntry): void {
    this.#holders.set(owner, holder);
  }

  /** @param keepMs how long the released holder still counts as holding the key */
  release(owner: string, now: number, keepMs: number): void {
    const holder = this.#holders.get(owner);
    this.#holders.delete(owner);
    if (holder && keepMs > 0) this.#holders.set(Symbol('released'), { ...holder, endsAt: now + keepMs });
  }

  #removeExpired(now: number): void {
    for (const [owner, { endsAt }] of this.#holders) if (endsAt <= now) this.#holders.delete(owner);
  }
}
