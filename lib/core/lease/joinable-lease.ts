import type { InternalLease } from './internal-lease.js';
import { isKept } from './kept-scopes.js';
import { type LeaseScope, searchHeld, searchInherited } from './lease-scope.js';
import { findByKey } from './lease-set.js';

/** Finds a live lease on this key and Locker that the current async context holds and a reentrant call may join. */
export function findJoinableLease(locker: object, storeKey: string): InternalLease | undefined {
  return searchHeld((scope) => getJoinable(scope, locker, storeKey));
}

/** Like {@link findJoinableLease}, for the leases that the current async context has inherited. */
export function findInheritedLease(locker: object, storeKey: string): InternalLease | undefined {
  return searchInherited((scope) => getJoinable(scope, locker, storeKey));
}

/** Whether the current async context is a reentrant call on `lease`, at any depth. */
export function isInsideReentrantCall(lease: InternalLease): boolean {
  return searchHeld((scope) => (hasJoined(scope, lease) ? scope : undefined)) !== undefined;
}

/** Whether the code of `scope` may join this lease of that scope. */
export function mayJoin(scope: LeaseScope, lease: InternalLease): boolean {
  return lease.isJoinable && !isKept(scope);
}

function getJoinable(scope: LeaseScope, locker: object, storeKey: string): InternalLease | undefined {
  const lease = scope.locker === locker ? findByKey(scope.leases, 'storeKey', storeKey) : undefined;
  return lease && mayJoin(scope, lease) ? lease : undefined;
}

function hasJoined({ leases }: LeaseScope, lease: InternalLease): boolean {
  return findByKey(leases, 'storeKey', lease.storeKey)?.isNestedIn(lease) === true;
}
