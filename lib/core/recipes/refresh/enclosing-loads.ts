/*
 * A "load" is one run of the callback of `refresh()`, whose result is cached and shared with other callers. A load that runs
 * inside a fenced transaction can read writes that are rolled back later:
 *
 *     await products.update(id, { price }); // Not committed yet.
 *     await locks.refresh(cache, key, options, () => products.findOneBy({ id })); // Reads the new price.
 *
 * Such a result must go only to its own caller. So a query in a transaction that has written records that transaction as a
 * "source" of the loads around the query, and `cache.load.ts` checks the sources when the load ends.
 */

import { ContextSlot } from '../../async-context/context-slot.js';

interface Transaction {
  /** When a load ends, its result may be shared only if each of its sources is `committed`. */
  readonly state: string;
  /** The loads that began the transaction. They know its outcome, so their results can be shared. */
  readonly outerLoads: readonly LoadMarker[] | undefined;
}

/** Stands for a load in async contexts, which may outlive it and must not keep its value alive. */
export interface LoadMarker {
  isRunning: boolean;
  /** The transactions whose uncommitted writes the load may have read: it has queried each of them after a write. */
  readonly sources: Set<Transaction>;
}

/** The loads whose callbacks enclose the current async context. */
export const enclosingLoads = new ContextSlot<readonly LoadMarker[]>();

/** Records that the calling code can see the uncommitted writes of a transaction. */
export function recordLoadSource(transaction: Transaction): void {
  for (const load of enclosingLoads.getStore() ?? []) {
    if (load.isRunning && !transaction.outerLoads?.includes(load)) load.sources.add(transaction);
  }
}
