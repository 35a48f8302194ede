/*
 *     @Locked('tree')
 *     async walk(levels: number): Promise<Observable<number>> {
 *       return levels > 0 ? await this.walk(levels - 1) : of(1);
 *     }
 *
 * A call that has joined a lease is either "busy", or it "lingers": it has returned, and only keeps its lease for a subscriber
 * (see `lingering-leases.ts`). The holder needs to know which, for its nested calls at any depth. It waits for the lingering
 * ones before its release, and for the busy ones before its own Observable starts.
 *
 * Each level of the recursion above asks about all levels below it, so the answers are cached. The summary of a lease is
 * made from those of the calls that have joined it directly. A change discards the summaries of the leases around it.
 */

import type { InternalLease } from './internal-lease.js';

/** Describes the calls that have joined a lease, at any depth. */
interface NestedCallsSummary {
  /** Whether one of them waits for its turn, or runs and does not linger. */
  readonly hasBusyCall: boolean;
  /** Resolves when those that linger now have stopped lingering. It is `undefined` if none lingers. */
  readonly lingering: Promise<unknown> | undefined;
}

const NO_NESTED_CALLS: NestedCallsSummary = { hasBusyCall: false, lingering: undefined };

/** Each promise resolves when its lease stops lingering. */
const lingeringLeases = new WeakMap<InternalLease, Promise<void>>();
/** If a lease has a summary, so has every lease that is nested in it. */
const summaries = new WeakMap<InternalLease, NestedCallsSummary>();

/** @param lingering resolves when the lease stops lingering. `undefined` records that it has stopped */
export function setLingering(lease: InternalLease, lingering: Promise<void> | undefined): void {
  if (!lease.outerLease) return;
  if (lingering) lingeringLeases.set(lease, lingering);
  else lingeringLeases.delete(lease);
  onNestedCallsChanged(lease.outerLease);
}

/** Call this whenever a call that joins `lease` begins to wait for its turn, gets its lease, fails to get it, or ends. */
export function onNestedCallsChanged(lease: InternalLease): void {
  let outer: InternalLease | undefined = lease;
  // If a lease has no summary, those around it have none either.
  while (outer && summaries.delete(outer)) outer = outer.outerLease;
}

export function summarizeNestedCalls(lease: InternalLease): NestedCallsSummary {
  if (!lease.hasReentrantCalls) return NO_NESTED_CALLS;

  // These are loops, because calls can nest deeper than the stack allows.
  const outermostFirst = summaries.has(lease) ? [] : [lease];

  for (const outer of outermostFirst) {
    for (const nested of listJoinedLeases(outer)) {
      if (!summaries.has(nested)) outermostFirst.push(nested);
    }
  }

  for (const each of outermostFirst.reverse()) summaries.set(each, createSummary(each));
  return getSummary(lease);
}

/** The leases that have joined `lease` must already have their summaries. */
function createSummary(lease: InternalLease): NestedCallsSummary {
  if (!lease.hasReentrantCalls) return NO_NESTED_CALLS;

  const joined = listJoinedLeases(lease);
  const isBusy = (nested: InternalLease): boolean => !lingeringLeases.has(nested) || getSummary(nested).hasBusyCall;
  const promises = joined
    .flatMap((nested) => [lingeringLeases.get(nested), getSummary(nested).lingering])
    .filter((promise) => promise !== undefined);

  return {
    hasBusyCall: lease.reentrantCalls.hasWaitingCalls || joined.some(isBusy),
    lingering: promises.length > 0 ? Promise.all(promises) : undefined,
  };
}

function getSummary(lease: InternalLease): NestedCallsSummary {
  return summaries.get(lease) as NestedCallsSummary;
}

/** Lists the leases of the running calls that have joined `lease` directly. */
function listJoinedLeases(lease: InternalLease): InternalLease[] {
  return lease.hasReentrantCalls ? lease.reentrantCalls.listRunning() : [];
}
