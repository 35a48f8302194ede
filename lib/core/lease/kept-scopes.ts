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
 * To prevent that, each kept scope has a state. It is `offered` until somebody subscribes, and a left task may join the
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
 * running. `ship()` then starts only after the lease of `sell()` has been released, which includes every call that has
 * joined it. So a left task may join that lease while it lasts. The scope of `sell()` gets the state
 * `offeredAfterOuterTaken` for this.
 */

import type { InternalLease } from './internal-lease.js';
import { getLeaseScope, type LeaseScope, searchHeld } from './lease-scope.js';
import { findByKey } from './lease-set.js';

const keptScopes = new WeakMap<LeaseScope, 'offered' | 'offeredAfterOuterTaken' | 'taken'>();

/** Records that the scope's method has returned, and offers its leases to a subscriber. */
export function markScopeOffered(scope: LeaseScope): void {
  // One key is enough, because a subscription that waits for this call waits for all of its keys.
  const isOuterTaken = scope.leases.some((lease) => isOuterScopeClosed(scope, lease));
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

/** A scope is "closed" if the call of a left task must wait for the key, instead of joining this lease of the scope. */
export function isClosedToLeftTasks(scope: LeaseScope, lease: InternalLease): boolean {
  switch (keptScopes.get(scope)) {
    case undefined:
      return false;
    case 'taken':
      return true;
    case 'offered':
      // Under a read lock or a permit, nested calls run beside the outer subscription anyway. A left task that could not
      // join the lease would wait behind a writer, or for another permit.
      return lease.mode === 'exclusive' && isOuterScopeClosed(scope, lease);
    case 'offeredAfterOuterTaken':
      // The outer subscription waits for this method, so the method's tasks cannot run beside it.
      return false;
  }
}

/**
 * Asks the same question about the scope of the outer method, such as `checkout()`, whose lease `lease` has joined. If that
 * scope is `offered`, the question moves further outwards. The first scope in any other state gives the answer.
 */
function isOuterScopeClosed(scope: LeaseScope, lease: InternalLease): boolean {
  const outerScope = findOuterScope(scope.outer, lease);
  return outerScope !== undefined && isClosedToLeftTasks(outerScope, lease);
}

/** Finds the innermost scope, from `innermost` on, with a lease that `lease` has joined. */
function findOuterScope(innermost: LeaseScope | undefined, lease: InternalLease): LeaseScope | undefined {
  let scope = innermost;
  while (scope && !scope.leases.some((outer) => lease.isNestedIn(outer))) scope = scope.outer;
  return scope;
}
