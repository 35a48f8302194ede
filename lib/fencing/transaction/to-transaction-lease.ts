import { LockUsageError } from '../../core/contract/errors.js';
import { DEFAULT_SETTINGS } from '../../core/contract/prepare.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { Claim } from '../../core/recipes/claims/claim.js';
import { isClaimKey } from '../../core/recipes/claims/claim.record.js';
import { parseFencingToken } from '../check/parse-fencing-token.js';

/**
 * Returns the lease that a fenced transaction runs under. A claim becomes a lease of the default length that starts now,
 * which sets the timeouts and limits the retries. That lease is never lost: a claim may have been renewed by another
 * process, so only the fence can tell that it is stale.
 *
 * @throws LockUsageError if `held` is neither a lease, a lease set nor a valid claim
 */
export function toTransactionLease(held: Lease | LeaseSet | Claim): Lease | LeaseSet {
  const { assertHeld, storeKey } = Object(held) as { assertHeld?: unknown; storeKey?: unknown };
  if (typeof assertHeld === 'function') return held as Lease | LeaseSet;

  if (typeof storeKey !== 'string' || !isClaimKey(storeKey)) {
    throw new LockUsageError(
      'fencedTransaction() needs a lease, a lease set or a claim. For a parsed token, use guard().',
    );
  }

  const lengthMs = DEFAULT_SETTINGS.leaseMs;
  const deadline = performance.now() + lengthMs;
  const lease: Pick<Lease, 'storeKey' | 'backend' | 'token' | 'lengthMs' | 'remainingMs' | 'assertHeld'> = {
    ...parseFencingToken(held),
    lengthMs,
    get remainingMs() {
      return Math.max(0, deadline - performance.now());
    },
    assertHeld: () => undefined,
  };
  // A transaction uses no other member of its lease.
  return lease as Lease;
}
