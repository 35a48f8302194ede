/*
 * A holder that has lost its lease must not continue under a new one. The new token would pass the fencing check, and
 * the holder would store what it has read before the loss. So a call that would have joined a lost lease throws, for as
 * long as the holder's code is running. A task that has outlived its holder is an ordinary caller.
 */

import timers from 'node:timers';
import type { Settings } from '../contract/options.js';
import { findInheritedLease, findJoinableLease, mayJoin } from './joinable-lease.js';
import { isAbandonedFor } from './finished-scopes.js';
import { hasHeldKey, isFollowUpOf, searchHeld, searchScopes } from './lease-scope.js';
import type { HolderState, InternalLease } from './internal-lease.js';
import type { Lease } from './lease.js';
import { findByKey, type LeaseSet } from './lease-set.js';

/** Read once, because a refusal must not wait for the fake timers of an application's test. */
const { setImmediate } = timers;

/**
 * Returns the lost lease of the current async context because of which a call on this key must throw, if there is one.
 * A follow-up (see `lease-scope.ts`) does not rely on the lease, and so may get a new one.
 */
export function findLostLease(locker: object, storeKey: string, settings: Settings): InternalLease | undefined {
  const { reentrant } = settings;
  if (reentrant === undefined && !hasHeldKey(storeKey)) return undefined;
  if (reentrant === false) return undefined;
  const lost = (reentrant ? searchScopes : searchHeld)((scope) => {
    const lease = scope.locker === locker ? findByKey(scope.leases, 'storeKey', storeKey) : undefined;
    if (!lease || isFollowUpOf(scope)) return undefined;

    if (lease.holderState === 'running') {
      if (lease.detectLoss()) return lease;
      // `false` ends the search. Otherwise each level of a recursion would read the clocks for all levels above it.
      return mayJoin(scope, lease) ? false : undefined;
    }

    // The loss of any one key stops the call's Observable or stream (see `finished-scopes.ts`), which releases its
    // other keys. So the lost lease may be that of another key.
    return isAbandonedFor({ storeKey, settings }, lease)
      ? scope.leases.find(({ lostReason }) => lostReason)
      : undefined;
  });
  // A call with `reentrant: false` may have acquired the key again.
  if (!lost || findJoinableLease(locker, storeKey)) return undefined;
  return reentrant && findInheritedLease(locker, storeKey) ? undefined : lost;
}

/**
 * Rejects with the lease's error after one iteration of the event loop. A refusal takes no I/O, so a holder that retries in a
 * loop would otherwise freeze the process.
 */
export async function refuseStep(lost: InternalLease): Promise<never> {
  const error = lost.recordRefusal();
  await new Promise((resolve) => setImmediate(resolve));
  throw error;
}

/** For a holder whose code does not end together with its call. `release()` marks all others as ended. */
export function setHolderState(held: Lease | LeaseSet, state: HolderState): void {
  for (const lease of listLeasesOf(held)) lease.holderState = state;
}

/** Call this as soon as the holder's code has thrown. See `failed-holder.ts`. */
export function recordHolderFailure(held: Lease | LeaseSet): void {
  for (const lease of listLeasesOf(held)) lease.recordFailure();
}

function listLeasesOf(held: Lease | LeaseSet): readonly InternalLease[] {
  return ('leases' in held ? held.leases : [held]) as readonly InternalLease[];
}
