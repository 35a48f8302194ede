/*
 * Tracks the scopes of methods that have resolved to an Observable.
 *
 * Such a method keeps its leases, and offers them to the Observable's first subscriber (see `kept-lease.ts`). Code that
 * the method has left running is a "left task". It may join the leases until the subscriber takes them.
 */

import type { InternalLease } from './internal-lease.js';
import { getLeaseScope, type LeaseScope, searchHeld } from './lease-scope.js';
import { findByKey } from './lease-set.js';

/** An offer is late if the method was still running when a subscriber took the lease that it has joined. */
const keptScopes = new WeakMap<LeaseScope, 'offered' | 'offeredLate' | 'taken'>();

/** Records that the scope's method has returned, and offers its leases to a subscriber. */
export function markScopeOffered(scope: LeaseScope): void {
  const isLate = scope.leases.some((lease) => isHolderTaken(scope, lease));
  keptScopes.set(scope, isLate ? 'offeredLate' : 'offered');
}

/** Records that a subscriber has taken the scope's leases. Later calls of the scope wait for its keys instead of joining. */
export function markScopeTaken(scope: LeaseScope): void {
  keptScopes.set(scope, 'taken');
}

/** Whether the scope's method has resolved to an Observable. */
export function isKept(scope: LeaseScope): boolean {
  return keptScopes.has(scope);
}

/** Whether the current async context holds a live lease of a method that has already resolved to an Observable. */
export function isLeftTask(): boolean {
  const findLive = ({ leases }: LeaseScope) => leases.find(({ isLive }) => isLive);
  return searchHeld((scope) => (isKept(scope) ? findLive(scope) : undefined)) !== undefined;
}

/** Whether a call of the current async context has joined the lease of a method that has resolved to an Observable. */
export function hasJoinedKeptLease(lease: InternalLease): boolean {
  const holder = findHolder(getLeaseScope(), lease);
  return holder !== undefined && isKept(holder);
}

/** Whether a subscriber has taken the scope's lease on this key, and still holds it. */
export function isHeldBySubscriber(scope: LeaseScope, storeKey: string): boolean {
  return keptScopes.get(scope) === 'taken' && findByKey(scope.leases, 'storeKey', storeKey)?.isLive === true;
}

/**
 * Whether a subscriber has taken the scope's lease. An offered lease is taken together with the lease that it has joined,
 * because that subscription waits only for the nested calls whose methods are still running. A shared lease is not: its
 * subscription waits for no nested call, and the task would queue behind a waiting writer or for another permit.
 */
export function isTaken(scope: LeaseScope, lease: InternalLease): boolean {
  const state = keptScopes.get(scope);
  if (state === 'offered') return lease.mode === 'exclusive' && isHolderTaken(scope, lease);
  // A late offer is not taken together with the lease that it has joined.
  return state === 'taken';
}

function isHolderTaken(scope: LeaseScope, lease: InternalLease): boolean {
  const holder = findHolder(scope.outer, lease);
  return holder !== undefined && isTaken(holder, lease);
}

/** Finds the innermost scope, from `innermost` on, with a lease that `lease` has joined. */
function findHolder(innermost: LeaseScope | undefined, lease: InternalLease): LeaseScope | undefined {
  let scope = innermost;
  while (scope && !scope.leases.some((outer) => lease.isNestedIn(outer))) scope = scope.outer;
  return scope;
}
