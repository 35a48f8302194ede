/*
 * A method that resolves to an Observable offers its leases to a subscriber, until the end of that turn of the event loop.
 * Its caller already has the result by then, and may drop it. To that caller, the leases must seem released. So the code
 * that would notice the difference first waits until the offer is closed:
 *
 * - a call with `wait: 0`, which would find the key busy;
 * - the holder of a joined lease, which would neither await its release nor learn of a loss.
 */

import type { InternalLease } from '../lease/internal-lease.js';
import { YoungMap } from '../util/young-map.js';

interface Offer {
  readonly lease: InternalLease;
  readonly closed: Promise<void>;
}

/** By key. The map is process-wide, because several Lockers can use one backend. */
const offersByKey = new YoungMap<string, Set<Offer>>();

/** @returns a function that closes the offer. Call it when the leases are in use again, or have been released */
export function offerLeases(leases: readonly InternalLease[]): () => void {
  let resolveClosed!: () => void;
  const closed = new Promise<void>((resolve) => (resolveClosed = resolve));
  const offers = leases.map((lease) => ({ lease, closed }));
  for (const offer of offers) {
    const others = offersByKey.get(offer.lease.key) ?? new Set();
    offersByKey.set(offer.lease.key, others.add(offer));
  }
  return () => {
    for (const offer of offers) remove(offer);
    resolveClosed();
  };
}

/** Waits for the offers on these keys. Returns `undefined` if there is none, so that the usual case creates no promise. */
export function waitForOffers(keys: string | readonly string[]): Promise<unknown> | undefined {
  if (offersByKey.size === 0) return undefined;
  return waitUntilClosed([keys].flat().flatMap((key) => listOffers(key)));
}

/** Like {@link waitForOffers}, for the offers of the calls that have joined these leases. */
export function waitForNestedOffers(leases: readonly InternalLease[]): Promise<unknown> | undefined {
  if (offersByKey.size === 0) return undefined;
  const joined = leases.filter(({ hasReentrantCalls }) => hasReentrantCalls);
  const nested = joined.flatMap((outer) => listOffers(outer.key).filter(({ lease }) => lease.isNestedIn(outer)));
  return waitUntilClosed(nested);
}

function listOffers(key: string): Offer[] {
  return [...(offersByKey.get(key) ?? [])];
}

function remove(offer: Offer): void {
  const { key } = offer.lease;
  const offers = offersByKey.get(key);
  offers?.delete(offer);
  if (offers?.size === 0) offersByKey.delete(key);
}

function waitUntilClosed(offers: readonly Offer[]): Promise<unknown> | undefined {
  return offers.length > 0 ? Promise.all(offers.map(({ closed }) => closed)) : undefined;
}
