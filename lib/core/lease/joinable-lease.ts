/*
 * Answers whether a nested call may join a lease of its async context, instead of waiting for the key. `lease-scope.ts`
 * explains scopes, and the difference between held and inherited leases.
 */

import { isAwaitedBy } from '../async-context/async-trace.js';
import type { InternalLease } from './internal-lease.js';
import { isKept } from './kept-scopes.js';
import { hasHeldKey, hasLease, isSubscriberOf, type LeaseScope, searchHeld, searchInherited } from './lease-scope.js';
import { findByKey } from './lease-set.js';

/** Finds a live lease on this key and Locker that the current async context holds and a reentrant call may join. */
export function findJoinableLease(locker: object, storeKey: string): InternalLease | undefined {
  return hasHeldKey(storeKey) ? searchHeld((scope) => getJoinable(scope, locker, storeKey)) : undefined;
}

/** Like {@link findJoinableLease}, for the leases that the current async context has inherited. */
export function findInheritedLease(locker: object, storeKey: string): InternalLease | undefined {
  return searchInherited((scope) => getJoinable(scope, locker, storeKey));
}

/**
 * Whether the holder of `lease`, which the current async context holds, provably awaits the calling async function.
 * Code that produces the values of a locked Observable or stream always counts as awaited, but its subscriber does not.
 * Call it after an `await`.
 */
export function isAwaitedByHolder(lease: InternalLease): boolean {
  const holder = searchHeld((scope) => (holds(scope, lease) ? scope : undefined));
  if (!holder || isSubscriberOf(holder)) return false;
  const innermost = searchHeld((scope) => (scope === holder || isInRunningSource(scope) ? scope : undefined));
  return innermost?.isUntraceable === true || isAwaitedBy(holder.awaiter);
}

/** Whether the current async context is a reentrant call on `lease`, at any depth. */
export function isInsideReentrantCall(lease: InternalLease): boolean {
  return searchHeld((scope) => (hasJoined(scope, lease) ? scope : undefined)) !== undefined;
}

/** Whether the code of `scope` may join this lease of that scope. See `kept-scopes.ts` for the second condition. */
export function mayJoin(scope: LeaseScope, lease: InternalLease): boolean {
  return lease.isJoinable && !isKept(scope);
}

function getJoinable(scope: LeaseScope, locker: object, storeKey: string): InternalLease | undefined {
  const lease = scope.locker === locker ? findByKey(scope.leases, 'storeKey', storeKey) : undefined;
  return lease && mayJoin(scope, lease) ? lease : undefined;
}

function holds({ leases }: LeaseScope, lease: InternalLease): boolean {
  return findByKey(leases, 'storeKey', lease.storeKey) === lease;
}

/** Whether the current code produces the values of the scope's Observable or stream, which still has its lease. */
function isInRunningSource(scope: LeaseScope): boolean {
  return scope.isUntraceable && hasLease(scope) && !isSubscriberOf(scope);
}

function hasJoined({ leases }: LeaseScope, lease: InternalLease): boolean {
  return findByKey(leases, 'storeKey', lease.storeKey)?.isNestedIn(lease) === true;
}
