/*
 *     @Locked('stock')
 *     async sell() {
 *       setTimeout(() => this.locks.using('stock', recount), 100); // Must not run beside charge().
 *       return defer(() => charge()); // Takes 300 ms.
 *     }
 *
 *     await lastValueFrom(await shop.sell());
 *
 * A method that resolves to an Observable keeps its leases for the first subscriber (see `kept-lease.ts`). Its scope (see
 * `lease-scope.ts`) is then "kept". The timer above is a "left task": code that the method has left running. It still has
 * the method's scope, so its call would join the lease, and `recount` would run at the same time as `charge()`.
 *
 * To prevent that, this file records the state of each kept scope:
 *
 * - `offered`: the method has returned, and nobody has subscribed yet. A left task may join the leases.
 * - `taken`: a subscriber has taken the leases. A left task waits for the keys, like any other caller.
 *
 * `sell()` may itself be a nested call, which has joined the lease of an outer method that also resolves to an Observable.
 * When a subscriber takes that outer lease, it matters whether `sell()` has already returned:
 *
 * - If it has, the subscription does not wait for it. So its exclusive lease counts as taken too.
 * - If it has not, the subscription waits for it. Its scope becomes `offeredLate`, and its tasks may still join the lease.
 */

import type { InternalLease } from './internal-lease.js';
import { getLeaseScope, type LeaseScope, searchHeld } from './lease-scope.js';
import { findByKey } from './lease-set.js';

const keptScopes = new WeakMap<LeaseScope, 'offered' | 'offeredLate' | 'taken'>();

/** Records that the scope's method has returned, and offers its leases to a subscriber. */
export function markScopeOffered(scope: LeaseScope): void {
  const isLate = scope.leases.some((lease) => isOuterLeaseTaken(scope, lease));
  keptScopes.set(scope, isLate ? 'offeredLate' : 'offered');
}

/** Records that a subscriber has taken the scope's leases. From now on, a left task cannot join those leases. */
export function markScopeTaken(scope: LeaseScope): void {
  keptScopes.set(scope, 'taken');
}

/** Whether the scope's method has resolved to an Observable. */
export function isKept(scope: LeaseScope): boolean {
  return keptScopes.has(scope);
}

/** Whether a method that has resolved to an Observable has left the current code running, and still has a live lease. */
export function isLeftTask(): boolean {
  const findLive = ({ leases }: LeaseScope) => leases.find(({ isLive }) => isLive);
  return searchHeld((scope) => (isKept(scope) ? findLive(scope) : undefined)) !== undefined;
}

/** Whether a call of the current async context has joined the lease of a method that has resolved to an Observable. */
export function hasJoinedKeptLease(lease: InternalLease): boolean {
  const outerScope = findOuterScope(getLeaseScope(), lease);
  return outerScope !== undefined && isKept(outerScope);
}

/** Whether a subscriber has taken the scope's lease on this key, and still holds it. */
export function isHeldBySubscriber(scope: LeaseScope, storeKey: string): boolean {
  return keptScopes.get(scope) === 'taken' && findByKey(scope.leases, 'storeKey', storeKey)?.isLive === true;
}

/**
 * Whether a subscriber has taken the scope's lease, or the outer lease that it has joined (see the header).
 *
 * The outer lease counts only for an exclusive lock. Under a read lock or a permit, nested calls run beside the
 * subscription anyway. A left task that could not join the lease would wait behind a writer, or for another permit.
 */
export function isTaken(scope: LeaseScope, lease: InternalLease): boolean {
  const state = keptScopes.get(scope);
  if (state === 'offered') return lease.mode === 'exclusive' && isOuterLeaseTaken(scope, lease);
  // With `offeredLate`, the outer lease does not count, because its subscription waits for this call.
  return state === 'taken';
}

/** Whether a subscriber has taken the outer lease that `lease` has joined. */
function isOuterLeaseTaken(scope: LeaseScope, lease: InternalLease): boolean {
  const outerScope = findOuterScope(scope.outer, lease);
  return outerScope !== undefined && isTaken(outerScope, lease);
}

/** Finds the innermost scope, from `innermost` on, with a lease that `lease` has joined. */
function findOuterScope(innermost: LeaseScope | undefined, lease: InternalLease): LeaseScope | undefined {
  let scope = innermost;
  while (scope && !scope.leases.some((outer) => lease.isNestedIn(outer))) scope = scope.outer;
  return scope;
}
