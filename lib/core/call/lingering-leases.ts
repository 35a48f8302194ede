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
import type { InternalLease } from '../lease/internal-lease.js';
import { setLingering, summarizeNestedCalls } from '../lease/nested-lingering.js';

/** Resolves when the leases of one call stop lingering. */
type Lingering = Promise<void>;

/** By key (see {@link toBackendKey}). The whole process shares this map, because several Lockers can use one backend. */
const lingeringCalls = new Map<string, Set<Lingering>>();

/**
 * Records that the leases of one call linger.
 *
 * @returns a function to call when a subscriber takes the leases, or they are released. It may be called repeatedly
 */
export function startLingering(leases: readonly InternalLease[]): () => void {
  const { promise: lingering, resolve: resolveLingering } = Promise.withResolvers<void>();
  const keys = leases.map(({ backend, storeKey }) => toBackendKey(backend, storeKey));
  let hasStopped = false;

  for (const key of keys) lingeringCalls.getOrInsertComputed(key, () => new Set()).add(lingering);
  for (const lease of leases) setLingering(lease, lingering);

  return () => {
    if (hasStopped) return;
    hasStopped = true;

    for (const key of keys) {
      const calls = lingeringCalls.get(key);
      calls?.delete(lingering);
      if (calls?.size === 0) lingeringCalls.delete(key);
    }

    for (const lease of leases) setLingering(lease, undefined);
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
  const backendKeys = [keys].flat().map((key) => toBackendKey(backend, toStoreKey(namespace, key)));
  return waitForAll(backendKeys.flatMap((key) => [...(lingeringCalls.get(key) ?? [])]));
}

/** Waits until no nested call that has joined one of these leases lingers. */
export function waitForNestedLingering(leases: readonly InternalLease[]): Promise<unknown> | undefined {
  if (lingeringCalls.size === 0) return undefined;
  return waitForAll(leases.flatMap((lease) => summarizeNestedCalls(lease).lingering ?? []));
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

/** Identifies a key on one backend. Keys contain no control characters, so two different pairs never give one string. */
function toBackendKey(backend: string, storeKey: string): string {
  return `${backend}\n${storeKey}`;
}

function waitForAll(promises: readonly Promise<unknown>[]): Promise<unknown> | undefined {
  return promises.length > 0 ? Promise.all(promises) : undefined;
}
