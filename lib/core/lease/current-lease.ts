import { AsyncLocalStorage } from 'node:async_hooks';
import { LockUsageError } from '../contract/errors.js';
import type { ObservedCall } from '../diagnostics/observed-call.js';
import type { Lease } from './lease.js';
import type { InternalLease } from './internal-lease.js';

/** A node in the linked list of leases that an async context holds, innermost first. */
export interface LeaseScope {
  readonly locker: object;
  readonly lease: InternalLease;
  readonly outer: LeaseScope | undefined;
}

const scopes = new AsyncLocalStorage<LeaseScope | undefined>();

/** Runs `work` in an async context that holds `leases`, in addition to the leases of the current context. */
export function runWithLeases<T>(
  locker: object,
  leases: readonly InternalLease[],
  work: () => T,
): T | Promise<Awaited<T>> {
  let scope = scopes.getStore();
  let call: ObservedCall | undefined;
  for (const lease of leases) {
    scope = { locker, lease, outer: scope };
    call ??= lease.observedCall;
  }
  return call ? scopes.run(scope, runObserved<T>, call, work) : scopes.run(scope, work);
}

/** A separate function, because a closure in `runWithLeases` would cost an allocation on every call. */
function runObserved<T>(call: ObservedCall, work: () => T): Promise<Awaited<T>> {
  return call.runWork(work);
}

/** Returns the leases of the current async context, including those already released or lost. */
export function getLeaseScope(): LeaseScope | undefined {
  return scopes.getStore();
}

/** Finds a live lease on this key and Locker that the current async context holds and a reentrant call may join. */
export function findJoinableLease(locker: object, storeKey: string): InternalLease | undefined {
  return findLease((scope) => scope.locker === locker && scope.lease.storeKey === storeKey && scope.lease.isJoinable);
}

/** Whether the current async context is a reentrant call on `lease`, at any depth. */
export function isInsideReentrantCall(lease: InternalLease): boolean {
  return findLease((scope) => scope.lease.isNestedIn(lease)) !== undefined;
}

/**
 * Returns the lease of the enclosing `@Locked` method or `using()` callback. With `key`, returns the lease on that key.
 * Without `key`, returns the innermost lease.
 *
 * @throws LockUsageError if the current async context holds no lease, or no lease on `key`
 */
export function currentLease(key?: string): Lease {
  const lease = findCurrentLease(key);
  if (lease) return lease;
  const advice = 'Call it inside a @Locked method or a using() callback, in the same async context.';
  throw new LockUsageError(`currentLease() found no lease${key === undefined ? '' : ' on this key'}. ${advice}`, {
    key,
  });
}

/**
 * Like {@link currentLease}, but returns `undefined` instead of throwing. A lost lease is still returned, so check its
 * `state`.
 */
export function findCurrentLease(key?: string): Lease | undefined {
  return findLease(
    ({ lease }) => lease.state !== 'released' && (key === undefined || lease.key === key || lease.storeKey === key),
  );
}

/**
 * Runs `work` in an async context that holds no leases. Locks acquired inside `work` are independent of the caller's
 * locks, and are not reentrant calls on them.
 */
export function detached<T>(work: () => T): T {
  return scopes.run(undefined, work);
}

/**
 * Applies `select` to the leases of the current async context, innermost first, and returns the first defined result.
 */
export function findInLeaseScope<T>(select: (lease: Lease) => T | undefined): T | undefined {
  const lease = findLease((scope) => select(scope.lease) !== undefined);
  return lease && select(lease);
}

function findLease(predicate: (scope: LeaseScope) => boolean): InternalLease | undefined {
  for (let scope = scopes.getStore(); scope; scope = scope.outer) if (predicate(scope)) return scope.lease;
  return undefined;
}
