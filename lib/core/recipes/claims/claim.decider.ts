import { type Decision, getNextToken, type Grant, type GrantSnapshot } from './grant-store.js';

/** The validated options of `claim()`. The owner is in its stored form. */
export interface ClaimRequest {
  readonly owner: string;
  readonly ttlMs: number;
  readonly force: boolean;
  readonly ifToken: bigint | undefined;
}

/** The caller's grant, or else the current one, if any. */
export type ClaimOutcome =
  | { readonly claimed: true; readonly grant: Grant }
  | { readonly claimed: false; readonly grant: Grant | undefined };

/**
 * Decides each attempt of one `claim()` call, without I/O. `GrantStore` reads the key's stored grant, asks this class
 * what to write, and repeats both if another call has written in between.
 */
export class ClaimDecider {
  #first: GrantSnapshot | undefined;
  /** The tokens that earlier attempts tried to write. Such a write may have been applied, and renewed since. */
  readonly #ownTokens = new Set<number>();

  constructor(private readonly request: ClaimRequest) {}

  /** @param changeCount how often the record has changed since the first attempt */
  decide(snapshot: GrantSnapshot, changeCount: number): Decision<ClaimOutcome> {
    const { owner, ttlMs } = this.request;
    const { active, now } = snapshot;
    const first = (this.#first ??= snapshot);
    if (!this.#isAllowed(snapshot, first)) return { result: { claimed: false, grant: active } };

    const own = active?.owner === owner ? active : undefined;

    // Concurrent calls of one owner share a write, or n calls would need n² attempts. So this call accepts a grant that
    // its owner has written since its first attempt. The first such write may be based on an older reading of the
    // clock, and counts only if it lasts long enough. The writer of any later one has read the clock after this call
    // did.
    if (own && (changeCount > 1 || (changeCount === 1 && own.endsAt >= first.now + ttlMs))) {
      return { result: { claimed: true, grant: own } };
    }

    const write = { token: own?.token ?? getNextToken(snapshot), endsAt: Math.ceil(now + ttlMs), owner };
    this.#ownTokens.add(write.token);
    return { result: { claimed: true, grant: write }, write };
  }

  #isAllowed({ active, lastToken }: GrantSnapshot, first: GrantSnapshot): boolean {
    const { owner, force, ifToken } = this.request;
    if (!active) return ifToken === undefined;
    const isExpected = ifToken === undefined || BigInt(active.token) === ifToken;
    if (active.owner === owner) return isExpected || this.#ownTokens.has(active.token);
    // `force` only displaces the claim that this call found. A newer one may be a takeover from this very call.
    return isExpected && force && lastToken === first.lastToken;
  }
}
