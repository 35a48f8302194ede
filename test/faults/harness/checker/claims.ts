import type { LeaseBounds, HistoryEvent } from '../history/event.js';
import { GrantTimes, type Span } from './grant-times.js';

/** When a claim ended, and the bounds of its lease at that time. */
interface ClaimEnd extends LeaseBounds {
  readonly at: number;
}

/** The interval in which a caller could rely on holding a key. */
export interface Claim {
  readonly call: string;
  readonly key: string;
  readonly process: string;
  readonly token: bigint | undefined;
  /** How many callers may hold the key concurrently. */
  readonly permits: number;
  /** When the backend granted the underlying hold. Callers may receive their leases in a different order. */
  readonly grant: Span;
  readonly from: number;
  /** The earliest of: the release was *called*, the loss was reported, the process ended, the lease expired. */
  until: number;
  /** When the caller was notified of the loss. */
  lost?: ClaimEnd;
  /** For a revoked lease: until when its work may continue. Being notified does not end such a claim. */
  revokedUntil?: number;
  /** When the caller called release. */
  released?: ClaimEnd;
}

/** Builds the claims from the events of callers and processes. */
export class Claims {
  readonly all: Claim[] = [];
  readonly #byCall = new Map<string, Claim>();
  readonly #open = new Map<string, Claim>();
  readonly #grantTimes = new GrantTimes();

  observe(event: HistoryEvent): void {
    this.#grantTimes.observe(event);
    if (event.op === 'acquire' && event.phase === 'ok') {
      const { call, key, process, t, deadline, token, owner, permits = 1 } = event;
      const grant = (owner && this.#grantTimes.getGrantSpan(owner)) || { from: t, until: t };
      const claim: Claim = {
        ...{ call, key, process, grant, permits, from: t, until: deadline },
        token: token === undefined ? token : BigInt(token),
      };
      this.all.push(claim);
      this.#byCall.set(call, claim);
      this.#open.set(call, claim);
    } else if (event.op === 'assert' && event.held) {
      // The lease may have been renewed since the grant.
      this.#extend(event.call, event.deadline);
    } else if (event.op === 'lost') {
      // A loss may only be reported during the release, when the claim is already closed.
      const claim = this.#byCall.get(event.call);
      this.#close(event.call, event.t, event.deadline);
      if (claim) claim.lost = toClaimEnd(event);
    } else if (event.op === 'revoked') {
      const { t: at, deadline } = event;
      const claim = this.#byCall.get(event.call);
      if (claim) Object.assign(claim, { lost: { at, deadline }, revokedUntil: deadline });
      if (claim && this.#open.has(event.call)) claim.until = deadline;
    } else if (event.op === 'release' && event.phase === 'invoke') {
      const claim = this.#close(event.call, event.t, event.deadline);
      if (claim) claim.released = toClaimEnd(event);
    } else if (event.op === 'process' && event.phase === 'ended') {
      for (const claim of this.#open.values()) {
        if (claim.process === event.process) this.#close(claim.call, event.t, claim.until);
      }
    }
  }

  /** Groups the claims by key, in the order of their grants. */
  byKey(): Map<string, Claim[]> {
    const byKey = new Map<string, Claim[]>();
    for (const claim of this.all) {
      const claims = byKey.get(claim.key);
      if (claims) claims.push(claim);
      else byKey.set(claim.key, [claim]);
    }
    return byKey;
  }

  #extend(call: string, deadline: number): void {
    const claim = this.#open.get(call);
    if (claim) claim.until = Math.max(claim.until, deadline);
  }

  #close(call: string, t: number, deadline: number): Claim | undefined {
    const claim = this.#open.get(call);
    if (!claim) return undefined;
    this.#open.delete(call);
    claim.until = Math.max(claim.from, Math.min(t, claim.revokedUntil ?? deadline));
    return claim;
  }
}

function toClaimEnd({ t, deadline, safeUntil }: LeaseBounds & { readonly t: number }): ClaimEnd {
  return { at: t, deadline, ...(safeUntil !== undefined && { safeUntil }) };
}
