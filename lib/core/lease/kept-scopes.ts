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
 * To prevent that, a kept scope has two states. It is `offered` until somebody subscribes, and a left task may join the
 * lease. Then it is `taken`, and a left task waits for the key like any other caller.
 *
 * The subscriber may also belong to an outer method, whose exclusive lease `sell()` has joined:
 *
 *     @Locked('stock')
 *     async checkout() {
 *       await this.sell(); // Nobody subscribes to this result, so its scope stays `offered`.
 *       return defer(() => ship());
 *     }
 *
 * `recount` must not run beside `ship()` either. So a left task also waits for the key once the outer lease is taken.
 *
 * There is one exception. If `checkout()` does not await `sell()`, the outer lease can be taken while `sell()` is still
 * running. `ship()` then waits for `sell()`, so the tasks of `sell()` may join the lease. That scope has a third state,
 * `offeredAfterOuterTaken`.
 */

import type { InternalLease } from './internal-lease.js';
import { getLeaseScope, type LeaseScope, searchHeld } from './lease-scope.js';
import { findByKey } from './lease-set.js';

const keptScopes = new WeakMap<LeaseScope, 'offered' | 'offeredAfterOuterTaken' | 'taken'>();

/** Records that the scope's method has returned, and offers its leases to a subscriber. */
export function markScopeOffered(scope: LeaseScope): void {
  const isOuterTaken = scope.leases.some((lease) => isOuterLeaseTaken(scope, lease));
  keptScopes.set(scope, isOuterTaken ? 'offeredAfterOuterTaken' : 'offered');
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

/** Whether the call of a left task must wait for the key instead of joining this lease. */
export function isClosedToLeftTasks(scope: LeaseScope, lease: InternalLease): boolean {
  const state = keptScopes.get(scope);
  if (state === 'taken') return true;

  // Under a read lock or a permit, nested calls run beside the outer subscription anyway. A left task that could not
  // join the lease would wait behind a writer, or for another permit.
  return state === 'offered' && lease.mode === 'exclusive' && isOuterLeaseTaken(scope, lease);
}

/** Whether a subscriber has taken an outer lease that `lease` has joined. */
function isOuterLeaseTaken(scope: LeaseScope, lease: InternalLease): boolean {
  let outer = findOuterScope(scope.outer, lease);

  // There may be several nested methods in between, each of which has returned an Observable that nobody has subscribed to.
  while (outer && lease.mode === 'exclusive' && keptScopes.get(outer) === 'offered') {
    outer = findOuterScope(outer.outer, lease);
  }

  return outer !== undefined && keptScopes.get(outer) === 'taken';
}

/** Finds the innermost scope, from `innermost` on, with a lease that `lease` has joined. */
function findOuterScope(innermost: LeaseScope | undefined, lease: InternalLease): LeaseScope | undefined {
  let scope = innermost;
  while (scope && !scope.leases.some((outer) => lease.isNestedIn(outer))) scope = scope.outer;
  return scope;
}
