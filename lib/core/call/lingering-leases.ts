/*
 *     @Locked('stock', { wait: 0 })
 *     async sell() {
 *       return of('sold');
 *     }
 *
 *     await shop.sell(); // Nobody subscribes.
 *     await shop.sell(); // This call must not find the key busy.
 *
 * A method that resolves to an Observable keeps its leases for the first subscriber (see `kept-lease.ts`). So the first
 * call above has returned, but holds the key until this iteration of the event loop ends. Likewise, a subscriber that
 * leaves early, as `firstValueFrom()` does, continues before the release.
 *
 * Such a lease "lingers": it is still held, although its caller may consider it released. It stops lingering when a
 * subscriber takes it, when it is released, or, if its subscriber has left, when that iteration ends. This file records
 * the lingering leases, so that three kinds of code can wait for them first:
 *
 * - A call with `wait: 0`, which would find the key busy.
 * - A call that would exceed the quota of held keys.
 * - An outer call that is about to release its lease, if `sell()` has joined that lease as a nested call. The outer call
 *   would otherwise return before the key is released, and would not learn of a loss.
 *
 * The functions that wait return `undefined` if there is nothing to wait for, so that the usual case creates no promise.
 */

import { toStoreKey } from '../contract/key.js';
import { listScopes } from '../lease/lease-scope.js';
import type { InternalLease } from '../lease/internal-lease.js';

/** Resolves when the leases of one call stop lingering. */
type Lingering = Promise<void>;
/** A lingering lease is found by its key (see {@link toBackendKey}), and by each outer lease that it has joined. */
type KeyOrOuterLease = string | InternalLease;

/** The whole process shares this map, because several Lockers can use one backend. */
const lingeringCalls = new Map<KeyOrOuterLease, Set<Lingering>>();

/**
 * Records that the leases of one call linger. Call this in the async context that holds them.
 *
 * @returns a function to call when a subscriber takes the leases, or they are released. It may be called repeatedly
 */
export function startLingering(leases: readonly InternalLease[]): () => void {
  let resolveLingering!: () => void;
  const lingering = new Promise<void>((resolve) => (resolveLingering = resolve));
  const keys = leases.map(({ backend, storeKey }) => toBackendKey(backend, storeKey));
  const lookups = [...keys, ...listJoinedLeases(leases)];

  for (const lookup of lookups) {
    lingeringCalls.set(lookup, (lingeringCalls.get(lookup) ?? new Set<Lingering>()).add(lingering));
  }

  return () => {
    for (const lookup of lookups) {
      const calls = lingeringCalls.get(lookup);
      calls?.delete(lingering);
      if (calls?.size === 0) lingeringCalls.delete(lookup);
    }

    resolveLingering();
  };
}

/**
 * Waits for the leases that linger on these keys.
 *
 * @throws LockKeyError if a key is invalid
 */
export function waitForLingeringOn(
  backend: string,
  namespace: string,
  keys: string | readonly string[],
): Promise<unknown> | undefined {
  if (lingeringCalls.size === 0) return undefined;
  return waitForAll([keys].flat().map((key) => toBackendKey(backend, toStoreKey(namespace, key))));
}

/** Waits until no nested call that has joined one of these leases lingers. */
export function waitForNestedLingering(leases: readonly InternalLease[]): Promise<unknown> | undefined {
  return lingeringCalls.size === 0 ? undefined : waitForAll(leases);
}

/**
 * Waits for the lingering leases of any one call. That is enough to make room in the quota, because all leases that find
 * no subscriber are released together.
 */
export function waitForAnyLingering(): Promise<unknown> | undefined {
  const [oldest = []] = lingeringCalls.values();
  const [lingering] = oldest;
  return lingering;
}

/** Whether a nested call, at any depth, has joined this lease and is still at work. A call that lingers does not count. */
export function hasBusyNestedCall(lease: InternalLease): boolean {
  // The count includes the nested calls that linger.
  return lease.hasReentrantCalls && lease.reentrantCalls.count() > (lingeringCalls.get(lease)?.size ?? 0);
}

/** Identifies a key on one backend. Keys contain no control characters, so two different pairs never give one string. */
function toBackendKey(backend: string, storeKey: string): string {
  return `${backend}\n${storeKey}`;
}

function waitForAll(lookups: readonly KeyOrOuterLease[]): Promise<unknown> | undefined {
  const found = lookups.flatMap((lookup) => [...(lingeringCalls.get(lookup) ?? [])]);
  return found.length > 0 ? Promise.all(found) : undefined;
}

/** Returns the leases of the enclosing calls that `leases` have joined. */
function listJoinedLeases(leases: readonly InternalLease[]): InternalLease[] {
  const joined = new Set(leases.flatMap((lease) => lease.listOuterLeases()));
  if (joined.size === 0) return [];
  const enclosing = listScopes().flatMap((scope) => scope.leases);
  return enclosing.filter((outer) => joined.has(outer));
}
