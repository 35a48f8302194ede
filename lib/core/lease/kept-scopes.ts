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
 * To prevent that, this file records the state of each kept scope. The last two rows concern a `sell()` that is itself a
 * nested call, and has joined the lease of an outer method that also resolves to an Observable.
 *
 * | state     | what has happened                                             | the call of a left task |
 * | --------- | ------------------------------------------------------------- | ----------------------- |
 * | `offered` | `sell()` has returned, and nobody has subscribed yet          | joins the lease         |
 * | `taken`   | a subscriber has taken the lease of `sell()`                  | waits for the key       |
 * | `offered` | `sell()` has returned, and then the outer lease was taken     | waits for the key       |
 * | `awaited` | the outer lease was taken, and then `sell()` has returned     | joins the lease         |
 *
 * The last row is safe, because on an exclusive lease the outer subscription waits for a nested call that is still running.
 */

import type { InternalLease } from './internal-lease.js';
import { getLeaseScope, type LeaseScope, searchHeld } from './lease-scope.js';
import { findByKey } from './lease-set.js';

const keptScopes = new WeakMap<LeaseScope, 'offered' | 'awaited' | 'taken'>();

/** Records that the scope's method has returned, and offers its leases to a subscriber. */
export function markScopeOffered(scope: LeaseScope): void {
  const isAwaited = scope.leases.some((lease) => isOuterLeaseTaken(scope, lease));
  keptScopes.set(scope, isAwaited ? 'awaited' : 'offered');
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

/** Whether the call of a left task must wait for the key instead of joining this lease. See the table in the header. */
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
