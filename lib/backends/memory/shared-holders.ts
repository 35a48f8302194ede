import type { Hold } from '../../core/contract/backend.js';
import { permitLimit, nextPermitAt, type SharedHolder } from '../../core/util/permits.js';

interface Sharer extends SharedHolder {
  /** Monotonic ms. */
  endsAt: number;
  readonly hold: Hold;
}

/** All who hold one key together, each until an end of its own. */
export class SharedHolders {
  /** By owner; what is kept after its release belongs to nobody. */
  readonly #sharers = new Map<string | symbol, Sharer>();

  constructor(
    /** Last token that may have been used. */
    public last: number,
  ) {}

  /** Monotonic ms; from then on the key is free. */
  get expires(): number {
    return Math.max(-Infinity, ...[...this.#sharers.values()].map(({ endsAt }) => endsAt));
  }

  findLive(owner: string, now: number): Sharer | undefined {
    this.#drop(now);
    return this.#sharers.get(owner);
  }

  effectiveLimit(permits: number): number {
    return permitLimit([...this.#sharers.values()], permits);
  }

  availableAt(permits: number, now: number): number {
    this.#drop(now);
    return nextPermitAt([...this.#sharers.values()], permits, now);
  }

  add(owner: string, sharer: Sharer): void {
    this.#sharers.set(owner, sharer);
  }

  /** @param keepMs for so long its place stays taken */
  release(owner: string, now: number, keepMs: number): void {
    const sharer = this.#sharers.get(owner);
    this.#sharers.delete(owner);
    if (sharer && keepMs > 0) this.#sharers.set(Symbol('kept'), { ...sharer, endsAt: now + keepMs });
  }

  #drop(now: number): void {
    for (const [owner, { endsAt }] of this.#sharers) if (endsAt <= now) this.#sharers.delete(owner);
  }
}
