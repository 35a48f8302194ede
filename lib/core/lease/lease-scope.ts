/*
 * Tracks which leases an async context holds.
 *
 * Each locked call adds a scope to a linked list, which follows the call across `await`. Code that starts inside the call
 * holds these scopes. Three functions change that:
 * - `runAsSeparateCaller` only inherits them: the code can read their leases, but waits for their keys;
 * - `runAsFollowUp` holds them, but gets new leases if they are lost;
 * - `detached` drops them.
 */

import type { ObservedCall } from '../diagnostics/observed-call.js';
import { ContextSlot } from '../async-context/context-slot.js';
import { getCaller, runWithoutCaller } from '../async-context/current-caller.js';
import type { HeldScope } from './caller.js';
import type { Lease } from './lease.js';
import type { InternalLease } from './internal-lease.js';

/** The leases of one call, in the linked list of the calls that enclose an async context, innermost first. */
export interface LeaseScope extends HeldScope {
  readonly locker: object;
  /** In lock order. Emptied when the scope is dropped. */
  leases: readonly InternalLease[];
  /** Whether the call has joined all its leases. It stays known when `leases` is emptied. */
  readonly isReentrant: boolean;
  /** The tick of the enclosing job, in ms since the Unix epoch. */
  readonly tick: number | undefined;
  outer: LeaseScope | undefined;
}

const scopes = new ContextSlot<LeaseScope | undefined>();
/** In a separate caller: the leases of the code that started it, innermost first. See {@link runAsSeparateCaller}. */
const inheritedScopes = new ContextSlot<readonly LeaseScope[] | undefined>();
/** In a follow-up: the scopes on which it does not rely. See {@link runAsFollowUp}. */
const scopesBeforeFollowUp = new ContextSlot<readonly LeaseScope[] | undefined>();

/** Runs `work` in an async context that holds the leases of one call, in addition to those of the current context. */
export function runWithLeases<T>(
  locker: object,
  leases: readonly InternalLease[],
  work: () => T,
  tick?: number,
): T | Promise<Awaited<T>> {
  const current = scopes.getStore();
  const isReentrant = leases.every((lease) => lease.isReentrant);
  const outer = current && dropFinished(current, leases[0]);
  const scope = { locker, leases, isReentrant, tick: tick ?? current?.tick, outer };

  let observed: ObservedCall | undefined;
  for (const lease of leases) observed ??= lease.observedCall;
  return observed ? scopes.run(scope, runObserved<T>, observed, work) : scopes.run(scope, work);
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
  // A transaction under a claim or a manual lease has a caller, but no scope.
  if (!scopes.getStore() && !getCaller()) return work();

  const all = listScopes();
  // A task that has outlived its lost lease passes that lease on, so that the work fails its fencing check.
  const innermost = all.find(hasLease);
  const inherited = all.filter((scope) => !dropIfFinished(scope) || scope === innermost);
  return inheritedScopes.run(inherited, () => scopes.run(undefined, work));
}

/**
 * Runs work that does not rely on the current leases. Its calls join them, or get new ones if they are lost.
 *
 * @param only limits this to the leases of one call
 */
export function runAsFollowUp<T>(work: () => T, only?: LeaseScope): T {
  const enclosing = listScopes().filter((scope) => !only || scope === only || isFollowUpOf(scope));
  return scopesBeforeFollowUp.run(enclosing.length > 0 ? enclosing : undefined, work);
}

/**
 * Runs `work` in an async context that holds no leases. Locks acquired inside `work` are independent of the caller's
 * locks, and are not reentrant calls on them.
 *
 * Use it for work that the holder does not await, and for a timer that must outlive a lost lease. Otherwise the timer's
 * calls keep throwing LockLostError while the holder hangs, or after the loss has stopped its Observable or stream.
 */
export function detached<T>(work: () => T): T {
  if (getCaller()) return runWithoutCaller(() => detached(work));
  return isSeparateCaller() ? inheritedScopes.run(undefined, detached<T>, work) : scopes.run(undefined, work);
}

/** Returns the leases that the current async context holds, including those already released or lost. */
export function getLeaseScope(): LeaseScope | undefined {
  return scopes.getStore();
}

/** Each separate caller has its own list, so the list also identifies it. */
export function getInheritedScopes(): readonly LeaseScope[] | undefined {
  return inheritedScopes.getStore();
}

/** Whether the current async context has inherited leases. */
export function isSeparateCaller(): boolean {
  return inheritedScopes.getStore() !== undefined;
}

/** See {@link runAsFollowUp}. */
export function isFollowUpOf(scope: LeaseScope): boolean {
  return scopesBeforeFollowUp.getStore()?.includes(scope) === true;
}

/** Applies `select` to the held scopes and then the inherited ones, and returns the first defined result. */
export function searchScopes<T>(select: (scope: LeaseScope) => T | undefined): T | undefined {
  return searchHeld(select) ?? searchInherited(select);
}

/** Like {@link searchScopes}, without the inherited scopes. */
export function searchHeld<T>(select: (scope: LeaseScope) => T | undefined): T | undefined {
  let result: T | undefined;
  for (let scope = scopes.getStore(); scope && result === undefined; scope = scope.outer) result = select(scope);
  return result;
}

/** Like {@link searchScopes}, without the held scopes. */
export function searchInherited<T>(select: (scope: LeaseScope) => T | undefined): T | undefined {
  let result: T | undefined;
  for (const scope of inheritedScopes.getStore() ?? []) result ??= select(scope);
  return result;
}

/** Returns the held scopes and then the inherited ones, innermost first. */
export function listScopes(): LeaseScope[] {
  const held: LeaseScope[] = [];
  for (let scope = scopes.getStore(); scope; scope = scope.outer) held.push(scope);
  return [...held, ...(inheritedScopes.getStore() ?? [])];
}

/** Returns the leases of a scope and of those that enclose it, innermost first. */
export function listLeases(innermost: LeaseScope | undefined): InternalLease[] {
  const lists: InternalLease[][] = [];
  for (let scope = innermost; scope; scope = scope.outer) lists.push(scope.leases.toReversed());
  return lists.flat();
}

export function hasLease({ leases }: LeaseScope): boolean {
  return leases.some(isUnreleased);
}

/** A lost lease also counts as unreleased. */
export function isUnreleased({ state }: Lease): boolean {
  return state !== 'released';
}

/**
 * Whether the lease is that of a stopped Observable or stream, whose promises may still be running. That does not
 * concern a call of the same method and key, with which a reader starts it again from the context of the last value.
 */
export function isAbandoned(
  lease: InternalLease | undefined,
  call: Pick<InternalLease, 'storeKey' | 'settings'> | undefined,
): boolean {
  if (lease?.holderState !== 'abandoned') return false;
  return lease.storeKey !== call?.storeKey || lease.settings.method !== call.settings.method;
}

/**
 * Removes the scopes of finished calls from a list, and returns its new head. A call that starts the next one from a
 * timer would otherwise make the list grow for ever.
 *
 * @param next the first lease of the call that is starting
 */
function dropFinished(head: LeaseScope, next: InternalLease | undefined): LeaseScope | undefined {
  const skip = (from: LeaseScope | undefined): LeaseScope | undefined => {
    let scope = from;
    while (scope && dropIfFinished(scope) && !isAbandoned(scope.leases[0], next)) scope = scope.outer;
    return scope;
  };

  let first = skip(head);
  // Only at the head, because the links behind it are shared with the promises of the abandoned call.
  while (first && isFollowUpOf(first) && dropIfFinished(first)) first = skip(first.outer);

  for (let scope = first; scope; scope = scope.outer) scope.outer = skip(scope.outer);
  return first;
}

/**
 * A dropped scope is emptied, because on Node 20 and 22 the promises of the next call still refer to it. Lost leases
 * stay, so that a task of that call still fails its fencing check.
 */
function dropIfFinished(scope: LeaseScope): boolean {
  if (!scope.leases.every(({ isFinished }) => isFinished)) return false;
  if (!scope.leases.some(isUnreleased)) scope.leases = [];
  return true;
}
