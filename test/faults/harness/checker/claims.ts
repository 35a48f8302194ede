import type { Bounded, HistoryEvent } from '../history/event.js';
import { Holds, type Span } from './holds.js';

/** At which time, and how the lease was bounded by then. */
interface Ended extends Bounded {
  readonly at: number;
}

/** The time for which a client could rely on a key. */
export interface Claim {
  readonly call: string;
  readonly key: string;
  readonly process: string;
  readonly token: bigint | undefined;
  /** How many may hold the key at once. */
  readonly permits: number;
  /** When the store granted the hold that it is a turn of: it may have been told in another order. */
  readonly grant: Span;
  readonly from: number;
  /** When its release was *asked for*, its loss was told, its process ended or its lease did: whichever came first. */
  until: number;
  /** When its client was told that it was lost. */
  lost?: Ended;
  /** When its client gave it back. */
  givenBack?: Ended;
}

/** Collects claims from what clients and processes did. */
export class Claims {
  readonly all: Claim[] = [];
  readonly #byCall = new Map<string, Claim>();
  readonly #open = new Map<string, Claim>();
  readonly #holds = new Holds();

  see(event: HistoryEvent): void {
    this.#holds.see(event);
    if (event.op === 'acquire' && event.phase === 'ok') {
      const { call, key, process, t, deadline, token, owner, permits = 1 } = event;
      const grant = (owner && this.#holds.grantOf(owner)) || { from: t, until: t };
      const claim: Claim = {
        ...{ call, key, process, grant, permits, from: t, until: deadline },
        token: token === undefined ? token : BigInt(token),
      };
      this.all.push(claim);
      this.#byCall.set(call, claim);
      this.#open.set(call, claim);
    } else if (event.op === 'assert' && event.held) {
      // It was renewed meanwhile.
      this.#lasts(event.call, event.deadline);
    } else if (event.op === 'lost') {
      // Some hear of it only when they give it back.
      const claim = this.#byCall.get(event.call);
      this.#close(event.call, event.t, event.deadline);
      if (claim) claim.lost = endedBy(event);
    } else if (event.op === 'release' && event.phase === 'invoke') {
      const claim = this.#close(event.call, event.t, event.deadline);
      if (claim) claim.givenBack = endedBy(event);
    } else if (event.op === 'process' && event.phase === 'ended') {
      for (const claim of this.#open.values()) {
        if (claim.process === event.process) this.#close(claim.call, event.t, claim.until);
      }
    }
  }

  /** By key, in the order of the grants. */
  byKey(): Map<string, Claim[]> {
    const byKey = new Map<string, Claim[]>();
    for (const claim of this.all) {
      const claims = byKey.get(claim.key);
      if (claims) claims.push(claim);
      else byKey.set(claim.key, [claim]);
    }
    return byKey;
  }

  #lasts(call: string, deadline: number): void {
    const claim = this.#open.get(call);
    if (claim) claim.until = Math.max(claim.until, deadline);
  }

  #close(call: string, t: number, deadline: number): Claim | undefined {
    const claim = this.#open.get(call);
    if (!claim) return undefined;
    this.#open.delete(call);
    claim.until = Math.max(claim.from, Math.min(t, deadline));
    return claim;
  }
}

function endedBy({ t, deadline, safeUntil }: Bounded & { readonly t: number }): Ended {
  return { at: t, deadline, ...(safeUntil !== undefined && { safeUntil }) };
}
