import { AsyncLocalStorage } from 'node:async_hooks';
import { createMissingLeaseError } from '../contract/usage-errors.js';
import type { ObservedCall } from '../diagnostics/observed-call.js';
import type { Lease } from './lease.js';
import type { InternalLease } from './internal-lease.js';
import { LeaseSet, representAll } from './lease-set.js';

/** A node in the linked list of leases that an async context holds, innermost first. */
export interface LeaseScope {
  readonly locker: object;
  readonly lease: InternalLease;
  /** All leases of the call that acquired `lease`. The array also identifies that call. */
  readonly callLeases: readonly InternalLease[];
  readonly outer: LeaseScope | undefined;
}

const scopes = new AsyncLocalStorage<LeaseScope | undefined>();
/** In a separate caller: the leases of the code that started it, innermost first. See {@link runAsSeparateCaller}. */
const inheritedScopes = new AsyncLocalStorage<readonly LeaseScope[] | undefined>();
/** Set only by {@link runAsCaller}, so that other applications do not pay for it. */
const callers = new AsyncLocalStorage<object | undefined>();

/** Runs `work` in an async context that holds `leases`, in addition to the leases of the current context. */
export function runWithLeases<T>(
  locker: object,
  leases: readonly InternalLease[],
  work: () => T,
): T | Promise<Awaited<T>> {
  let scope = scopes.getStore();
  let call: ObservedCall | undefined;
  for (const lease of leases) {
    scope = { locker, lease, callLeases: leases, outer: scope };
    call ??= lease.observedCall;
  }
  return call ? scopes.run(scope, runObserved<T>, call, work) : scopes.run(scope, work);
}

/** A separate function, because a closure in `runWithLeases` would cost an allocation on every call. */
function runObserved<T>(call: ObservedCall, work: () => T): Promise<Awaited<T>> {
  return call.runWork(work);
}

/**
 * Starts work that the current holder does not wait for, such as an event listener. The work does not hold the current
 * leases, so it waits for their keys. Unlike with {@link detached}, it inherits them: `currentLease()` still finds them.
 */
export function runAsSeparateCaller<T>(work: () => T): T {
  if (!scopes.getStore()) return work();
  // Without the filter, the list would grow with every event of a listener that emits its own event.
  const inherited = listScopes().filter(isUnreleased);
  return inheritedScopes.run(inherited, () => scopes.run(undefined, work));
}

/**
 * Runs `work` in an async context that holds no leases. Locks acquired inside `work` are independent of the caller's
 * locks, and are not reentrant calls on them.
 */
export function detached<T>(work: () => T): T {
  if (getCaller()) return callers.run(undefined, detached<T>, work);
  return isSeparateCaller() ? inheritedScopes.run(undefined, detached<T>, work) : scopes.run(undefined, work);
}

/** Gives `work` an identity, or keeps the current one. All work that it starts shares it, except in {@link detached}. */
export function runAsCaller<T>(work: (caller: object) => T): T {
  const caller = getCaller() ?? {};
  return callers.run(caller, work, caller);
}

export function getCaller(): object | undefined {
  return callers.getStore();
}

/** Whether the current async context has inherited leases. */
export function isSeparateCaller(): boolean {
  return inheritedScopes.getStore() !== undefined;
}

/** Returns the leases that the current async context holds, including those already released or lost. */
export function getLeaseScope(): LeaseScope | undefined {
  return scopes.getStore();
}

/** Finds a live lease on this key and Locker that the current async context holds and a reentrant call may join. */
export function findJoinableLease(locker: object, storeKey: string): InternalLease | undefined {
  return findHeldScope((scope) => isJoinable(scope, locker, storeKey))?.lease;
}

/** Like {@link findJoinableLease}, for the leases that the current async context has inherited. */
export function findInheritedLease(locker: object, storeKey: string): InternalLease | undefined {
  return inheritedScopes.getStore()?.find((scope) => isJoinable(scope, locker, storeKey))?.lease;
}

/** Whether the current async context is a reentrant call on `lease`, at any depth. */
export function isInsideReentrantCall(lease: InternalLease): boolean {
  return findHeldScope((scope) => scope.lease.isNestedIn(lease)) !== undefined;
}

/**
 * Returns the lease of the enclosing `@Locked` method or `using()` callback. With `key`, returns the lease on that key.
 *
 * Without `key`, returns the innermost lease. If that call has several keys, the result is the lease on the last one,
 * but its `assertHeld()` and the fencing check cover all keys of the call.
 *
 * @throws LockUsageError if the current async context holds no lease, or no lease on `key`
 */
export function currentLease(key?: string): Lease {
  const lease = findCurrentLease(key);
  if (lease) return lease;
  const held = listScopes().filter(isUnreleased);
  throw createMissingLeaseError(
    'currentLease()',
    key,
    held.map((scope) => scope.lease.storeKey),
  );
}

/**
 * Returns the leases on all keys of the innermost `@Locked` method or `using()` callback.
 *
 * @throws LockUsageError if the current async context holds no lease
 */
export function currentLeases(): LeaseSet {
  const scope = findScope(isUnreleased);
  if (!scope) throw createMissingLeaseError('currentLeases()', undefined, []);
  return new LeaseSet(scope.callLeases);
}

/**
 * Like {@link currentLease}, but returns `undefined` instead of throwing. A lost lease is still returned, so check its
 * `state`.
 */
export function findCurrentLease(key?: string): Lease | undefined {
  if (key !== undefined)
    return findScope((scope) => isUnreleased(scope) && [scope.lease.key, scope.lease.storeKey].includes(key))?.lease;
  const scope = findScope(isUnreleased);
  return scope && representAll(scope.lease, scope.callLeases);
}

/**
 * Applies `select` to the leases of the current async context, innermost first, and returns the first defined result.
 */
export function findInLeaseScope<T>(select: (lease: Lease) => T | undefined): T | undefined {
  const scope = findScope(({ lease }) => select(lease) !== undefined);
  return scope && select(scope.lease);
}

/** Returns the held leases and then the inherited ones, innermost first. */
export function listScopes(): LeaseScope[] {
  const held: LeaseScope[] = [];
  for (let scope = scopes.getStore(); scope; scope = scope.outer) held.push(scope);
  return [...held, ...(inheritedScopes.getStore() ?? [])];
}

function findScope(predicate: (scope: LeaseScope) => boolean): LeaseScope | undefined {
  return findHeldScope(predicate) ?? inheritedScopes.getStore()?.find(predicate);
}

function findHeldScope(predicate: (scope: LeaseScope) => boolean): LeaseScope | undefined {
  for (let scope = scopes.getStore(); scope; scope = scope.outer) if (predicate(scope)) return scope;
  return undefined;
}

function isJoinable(scope: LeaseScope, locker: object, storeKey: string): boolean {
  return scope.locker === locker && scope.lease.storeKey === storeKey && scope.lease.isJoinable;
}

function isUnreleased({ lease }: LeaseScope): boolean {
  return lease.state !== 'released';
}
