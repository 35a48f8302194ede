import type { Claim } from './claims.js';
import type { Violation } from './rule.js';

/**
 * Finds grants that exceed the number of holders that any open claim allows: one, or the smallest number of permits.
 */
export function overlaps(byKey: ReadonlyMap<string, readonly Claim[]>): Violation[] {
  const found: Violation[] = [];
  for (const claims of byKey.values()) {
    let open: Claim[] = [];
    for (const claim of claims.filter(isNonEmpty)) {
      open = open.filter(({ until }) => until > claim.from);
      found.push(...findConflicts(open, claim).map((earlier) => overlapViolation(earlier, claim)));
      open.push(claim);
    }
  }
  return found;
}

/**
 * Returns the open claims that would have to end for `claim` to be valid. Claims whose own permit limit is exceeded are
 * chosen first, oldest first. So shared holders that overlap an exclusive holder are reported against that holder, and
 * not against each other.
 */
function findConflicts(open: readonly Claim[], claim: Claim): Claim[] {
  const rest = [...open];
  const found: Claim[] = [];
  while (rest.length > 0) {
    const count = rest.length + 1;
    const exceededIndex = rest.findIndex(({ permits }) => permits < count);
    if (exceededIndex < 0 && count <= claim.permits) break;
    found.push(...rest.splice(Math.max(exceededIndex, 0), 1));
  }
  return found;
}

/**
 * Checks that no exclusive token is issued twice, and that each non-empty exclusive claim has a larger token than all
 * earlier ones. Concurrent calls are compared too: under contention, almost all calls are concurrent.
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
      // The tokens of shared holders have no order among each other.
      if (claim.permits > 1) continue;
      const other = seen.get(token);
      if (other) found.push(duplicateTokenViolation(other, claim));
      seen.set(token, claim);
      if (!isNonEmpty(claim)) continue;
      // Also compare with the last claim: the violation against the largest token may be excused by a known limit.
      for (const earlier of new Set([last, largest]))
        if (!isLarger(claim, earlier)) found.push(tokenOrderViolation(earlier!, claim));
      last = claim;
      if (isLarger(claim, largest)) largest = claim;
    }
  }
  return found;
}

function isNonEmpty({ from, until }: Claim): boolean {
  return until > from;
}

function isLarger(claim: Claim, earlier: Claim | undefined): boolean {
  return earlier?.token === undefined || claim.token === undefined || claim.token > earlier.token;
}

function overlapViolation(earlier: Claim, claim: Claim): Violation {
  const ms = (earlier.until - claim.from).toFixed(1);
  const description = `${claim.key}: ${claim.call} was granted ${ms} ms before ${earlier.call} ended`;
  return { rule: 'overlap', description, between: [earlier, claim] };
}

function duplicateTokenViolation(earlier: Claim, claim: Claim): Violation {
  const description = `${claim.key}: ${claim.call} has the same token ${claim.token} as ${earlier.call}`;
  return { rule: 'tokens', description, between: [earlier, claim] };
}

function tokenOrderViolation(earlier: Claim, claim: Claim): Violation {
  const description = `${claim.key}: ${claim.call} has token ${claim.token}, but the earlier ${earlier.call} had ${earlier.token}`;
  return { rule: 'tokens', description, between: [earlier, claim] };
}
