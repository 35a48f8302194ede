import type { Claim } from './claims.js';
import type { Violation } from './rule.js';

/** (a) Nobody may rely on a key while somebody else does, or more than the smallest number of permits that one of them names. */
export function overlaps(byKey: ReadonlyMap<string, readonly Claim[]>): Violation[] {
  const found: Violation[] = [];
  for (const claims of byKey.values()) {
    let open: Claim[] = [];
    for (const claim of claims.filter(isWorthAnything)) {
      open = open.filter(({ until }) => until > claim.from);
      found.push(...inTheWay(open, claim).map((before) => overlapOf(before, claim)));
      open.push(claim);
    }
  }
  return found;
}

/**
 * Those without whom the claim would be right. Whoever names too few permits for all comes first, and among equals the oldest:
 * readers who meet beside somebody who wrongly has the key alone do nothing wrong to each other.
 */
function inTheWay(open: readonly Claim[], claim: Claim): Claim[] {
  const rest = [...open];
  const found: Claim[] = [];
  while (rest.length > 0) {
    const count = rest.length + 1;
    const tooFew = rest.findIndex(({ permits }) => permits < count);
    if (tooFew < 0 && count <= claim.permits) break;
    found.push(...rest.splice(Math.max(tooFew, 0), 1));
  }
  return found;
}

/**
 * (b) Of claims that were worth anything, each has a larger token than any that was granted before. Not only of those
 * that do not touch: under contention that would compare next to nothing. And no token is given twice.
 */
export function tokensOutOfOrder(byKey: ReadonlyMap<string, readonly Claim[]>): Violation[] {
  const found: Violation[] = [];
  for (const claims of byKey.values()) {
    const seen = new Map<bigint, Claim>();
    let last: Claim | undefined;
    let largest: Claim | undefined;
    for (const claim of claims) {
      const { token } = claim;
      if (token === undefined) continue;
      // Who shares a key has a token that says nothing about the others who do.
      if (claim.permits > 1) continue;
      const other = seen.get(token);
      if (other) found.push(twice(other, claim));
      seen.set(token, claim);
      if (!isWorthAnything(claim)) continue;
      // With the last one too: that the largest one is excused says nothing about who came after it.
      for (const before of new Set([last, largest]))
        if (!isLarger(claim, before)) found.push(backwards(before!, claim));
      last = claim;
      if (isLarger(claim, largest)) largest = claim;
    }
  }
  return found;
}

function isWorthAnything({ from, until }: Claim): boolean {
  return until > from;
}

function isLarger(claim: Claim, before: Claim | undefined): boolean {
  return before?.token === undefined || claim.token === undefined || claim.token > before.token;
}

function overlapOf(before: Claim, claim: Claim): Violation {
  const ms = (before.until - claim.from).toFixed(1);
  const what = `${claim.key}: ${claim.call} was granted ${ms} ms before ${before.call} was over`;
  return { rule: 'overlap', what, between: [before, claim] };
}

function twice(before: Claim, claim: Claim): Violation {
  const what = `${claim.key}: ${claim.call} has token ${claim.token}, as had ${before.call}`;
  return { rule: 'tokens', what, between: [before, claim] };
}

function backwards(before: Claim, claim: Claim): Violation {
  const what = `${claim.key}: ${claim.call} has token ${claim.token}, after ${before.token} of ${before.call}`;
  return { rule: 'tokens', what, between: [before, claim] };
}
