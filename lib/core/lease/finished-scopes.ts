/*
 *     @Locked('poll')
 *     async poll() {
 *       setTimeout(() => this.poll(), 1_000);
 *     }
 *
 * Each call above starts in the async context of the previous one, so its list of scopes (see `lease-scope.ts`) would grow
 * for ever. A call that starts therefore removes the scopes of finished calls from the list.
 *
 * One kind of finished scope stays. If a lease is lost, its Observable or stream is stopped and its call finishes, but the
 * promises in it keep running:
 *
 *     @Locked('feed')
 *     feed() {
 *       return defer(async () => {
 *         await readSlowly(); // The lease is lost here.
 *         await this.locks.using('feed', write); // Must throw, instead of writing under a new lease.
 *       });
 *     }
 *
 * Such a lease is "abandoned". The call of `write` can only throw if it still finds that lease in the list.
 */

import type { InternalLease } from './internal-lease.js';

/** The part of a `LeaseScope` that this file changes. */
interface Scope {
  leases: readonly InternalLease[];
  outer: this | undefined;
  /** How many more levels of calls leave the list from this scope on as it is. */
  levelsUntilSweep: number;
}

/**
 * Every call shortens a short list. In a deep recursion that would take quadratic time, so only one level in several
 * does it, and each level then looks at about this many scopes on average.
 */
const SCOPES_PER_LEVEL = 16;

/** The key and the settings of a call that is starting. */
type StartingCall = Pick<InternalLease, 'storeKey' | 'settings'>;

/**
 * Links the scope of a starting call to a list, and removes the scopes of finished calls from that list.
 *
 * @param isFollowUpOf whether the call is a follow-up of a scope, such as a callback of `afterCommit()`. A follow-up does
 * not rely on that scope's leases, so it need not throw if they are abandoned
 */
export function linkScope<S extends Scope>(starting: S, head: S, isFollowUpOf: (scope: S) => boolean): void {
  const [call] = starting.leases;

  // Step 1: find the scope to which the new call links. Only this call uses that link, so a follow-up may also skip
  // abandoned scopes here.
  let first = skipFinished(head, call);

  while (first && isFollowUpOf(first) && isScopeFinished(first)) {
    first = skipFinished(first.outer, call);
  }

  starting.outer = first;

  if (first?.levelsUntilSweep) {
    starting.levelsUntilSweep = first.levelsUntilSweep - 1;
    return;
  }

  // Step 2: shorten the rest of the list in place. Other async contexts share these links, including the promises of an
  // abandoned Observable, so even a follow-up must leave abandoned scopes in place.
  let length = 0;

  for (let scope = first; scope; scope = scope.outer) {
    scope.outer = skipFinished(scope.outer, call);
    length++;
  }

  starting.levelsUntilSweep = Math.floor(length / SCOPES_PER_LEVEL);
}

/** Returns the first scope, from `innermost` on, that is still running or is abandoned. */
function skipFinished<S extends Scope>(innermost: S | undefined, call: StartingCall | undefined): S | undefined {
  let scope = innermost;

  while (scope && isScopeFinished(scope)) {
    freeReleasedLeases(scope);
    if (isAbandonedFor(call, scope.leases[0])) break;
    scope = scope.outer;
  }

  return scope;
}

export function isScopeFinished({ leases }: Scope): boolean {
  return leases.every(({ isFinished }) => isFinished);
}

/**
 * Empties a finished scope, because the async context of the next call may still refer to it. A scope with a lost
 * lease is left as it is, so that a task that its call has left running still fails its fencing check.
 */
export function freeReleasedLeases(scope: Scope): void {
  if (scope.leases.every(({ state }) => state === 'released')) scope.leases = [];
}

/**
 * Whether the call must treat the lease as abandoned. The exception is a call of the same method and key. That is a
 * restart, as in `feed().pipe(retry())`, which also runs in the old async context, and may get a new lease.
 */
export function isAbandonedFor(call: StartingCall | undefined, lease: InternalLease | undefined): boolean {
  if (lease?.holderState !== 'abandoned') return false;

  const isRestart = lease.storeKey === call?.storeKey && lease.settings.method === call.settings.method;
  return !isRestart;
}
