import type { Hold } from '../../core/contract/backend.js';

interface Sharer {
  /** Monotonic ms. */
  expires: number;
  readonly permits: number;
  readonly hold: Hold;
}

/** All who hold one key together, each until an end of its own. */
export class Sharers {
  /** By owner; what is kept after its release belongs to nobody. */
  readonly #sharers = new Map<string | symbol, Sharer>();

  constructor(
    /** Last token that may have been used. */
    public last: number,
  ) {}

  /** Monotonic ms; from then on the key is free. */
  get expires(): number {
    return Math.max(-Infinity, ...this.#ends());
  }

  live(owner: string, now: number): Sharer | undefined {
    this.#drop(now);
    return this.#sharers.get(owner);
  }

  /** How many may hold the key at once, if somebody who names `permits` is one of them. */
  limit(permits: number): number {
    return Math.min(permits, ...[...this.#sharers.values()].map((sharer) => sharer.permits));
  }

  /** When there is room for one more who names `permits`. */
  roomAt(permits: number, now: number): number {
    this.#drop(now);
    const tooMany = this.#sharers.size + 1 - this.limit(permits);
    return tooMany <= 0 ? now : (this.#ends().sort((a, b) => a - b)[tooMany - 1] ?? now);
  }

  add(owner: string, sharer: Sharer): void {
    this.#sharers.set(owner, sharer);
  }

  /** @param keepMs for so long its place stays taken */
  release(owner: string, now: number, keepMs: number): void {
    const sharer = this.#sharers.get(owner);
    this.#sharers.delete(owner);
    if (sharer && keepMs > 0) this.#sharers.set(Symbol('kept'), { ...sharer, expires: now + keepMs });
  }

  #ends(): number[] {
    return [...this.#sharers.values()].map(({ expires }) => expires);
  }

  #drop(now: number): void {
    for (const [owner, { expires }] of this.#sharers) if (expires <= now) this.#sharers.delete(owner);
  }
}
