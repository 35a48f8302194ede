// Reads what a fenced transaction needs from its lease or lease set: the tokens, the timeout and the context of errors.

import type { BatchMember } from '../../core/contract/batch-member.js';
import type { InternalLease } from '../../core/lease/internal-lease.js';
import type { LockErrorContext } from '../../core/contract/errors.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeaseSet } from '../../core/lease/lease-set.js';
import type { FencingToken } from '../check/fencing-token.js';
import { toFencingTokens } from '../check/to-fencing-tokens.js';

/** Returns the tokens to check: those of the leases, and then those that let a job's `tick` commit only once. */
export function listFences(lease: Lease | LeaseSet, tick: Date | undefined): FencingToken[] {
  return toFencingTokens(lease, tick, toLeaseArray(lease)[0]?.storeKey);
}

/** The lease is renewed during the transaction, so the timeouts follow its full length and not the time that is left. */
export function getTimeoutMs(lease: Lease | LeaseSet): number {
  return Math.min(...toLeaseArray(lease).map(({ lengthMs, remainingMs }) => lengthMs ?? remainingMs));
}

/**
 * Returns whether every lease has time left for another attempt.
 *
 * @throws LockLostError if a lease has been lost
 */
export function hasTimeLeft(lease: Lease | LeaseSet): boolean {
  lease.assertHeld();
  return toLeaseArray(lease).every(({ remainingMs }) => remainingMs > 0);
}

/** Returns the key and backend to attach to errors. For a lease set, they come from the first lease. */
export function getErrorContext(lease: Lease | LeaseSet): LockErrorContext {
  const [first] = toLeaseArray(lease);
  return { key: first?.storeKey, backend: first?.backend };
}

export function toLeaseArray(lease: Lease | LeaseSet): readonly Lease[] {
  return 'leases' in lease ? lease.leases : [lease];
}

/** Returns the call that holds the lease, if its method has `batch`. */
export function findBatch(lease: Lease | LeaseSet | undefined): BatchMember | undefined {
  return (lease as Partial<InternalLease> | undefined)?.settings?.batch;
}
