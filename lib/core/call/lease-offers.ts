/*
 * A method that resolves to an Observable offers its leases to a subscriber, until the end of that turn of the event loop.
 * Its caller already has the result by then, and may drop it. To that caller, the leases must seem released. So the code
 * that would notice the difference first waits until the offer is closed:
 *
 * - a call with `wait: 0`, which would find the key busy;
 * - a call that would exceed the quota of held keys;
 * - the holder of a joined lease, which would neither await its release nor learn of a loss.
 *
 * The functions that wait return `undefined` if there is no such offer, so that the usual case creates no promise.
 */

import { toStoreKey } from '../contract/key.js';
import { listScopes } from '../lease/current-lease.js';
import type { InternalLease } from '../lease/internal-lease.js';

/** Resolves when the offer is closed. */
type Offer = Promise<void>;
/** The backend and the key of an offered lease, or a lease that it has joined. */
type Subject = string | InternalLease;

/** Process-wide, because several Lockers can use one backend. */
const offers = new Map<Subject, Set<Offer>>();

/**
 * Call this in the async context that holds the leases.
 *
 * @returns a function that closes the offer. Call it when the leases are in use again, or have been released
 */
export function offerLeases(leases: readonly InternalLease[]): () => void {
  let resolveOffer!: () => void;
  const offer = new Promise<void>((resolve) => (resolveOffer = resolve));
  const keys = leases.map(({ backend, storeKey }) => toSubject(backend, storeKey));
  const subjects = [...keys, ...listJoinedLeases(leases)];
  for (const subject of subjects) offers.set(subject, (offers.get(subject) ?? new Set<Offer>()).add(offer));
  return () => {
    for (const subject of subjects) {
      const others = offers.get(subject);
      others?.delete(offer);
      if (others?.size === 0) offers.delete(subject);
    }
    resolveOffer();
  };
}

/**
 * Waits for the offers on these keys.
 *
 * @throws LockKeyError if a key is invalid
 */
export function waitForOffersOn(
  backend: string,
  namespace: string,
  keys: string | readonly string[],
): Promise<unknown> | undefined {
  if (offers.size === 0) return undefined;
  return waitForAll([keys].flat().map((key) => toSubject(backend, toStoreKey(namespace, key))));
}

/** Waits for the offers of the calls that have joined these leases. */
export function waitForNestedOffers(leases: readonly InternalLease[]): Promise<unknown> | undefined {
  return offers.size === 0 ? undefined : waitForAll(leases);
}

/** Waits for one offer. All unused offers of a turn end together. */
export function waitForAnyOffer(): Promise<unknown> | undefined {
  const [oldest = []] = offers.values();
  const [offer] = oldest;
  return offer;
}

/** Whether a call that has joined this lease, at any depth, does more than wait for a subscriber. */
export function hasBusyNestedCall(lease: InternalLease): boolean {
  return lease.hasReentrantCalls && lease.reentrantCalls.count() > (offers.get(lease)?.size ?? 0);
}

/** Keys contain no control characters, so the results cannot collide. */
function toSubject(backend: string, storeKey: string): string {
  return `${backend}\n${storeKey}`;
}

function waitForAll(subjects: readonly Subject[]): Promise<unknown> | undefined {
  const found = subjects.flatMap((subject) => [...(offers.get(subject) ?? [])]);
  return found.length > 0 ? Promise.all(found) : undefined;
}

function listJoinedLeases(leases: readonly InternalLease[]): InternalLease[] {
  const reentrant = new Map(leases.filter(({ isReentrant }) => isReentrant).map((lease) => [lease.storeKey, lease]));
  if (reentrant.size === 0) return [];
  const enclosing = listScopes().flatMap((scope) => scope.leases);
  return enclosing.filter((outer) => reentrant.get(outer.storeKey)?.isNestedIn(outer));
}
