import { ContextSlot } from '../../async-context/context-slot.js';

interface Transaction {
  readonly state: string;
  /** The loads that began the transaction. They know its outcome, so their results can be shared. */
  readonly outerLoads: readonly LoadMarker[] | undefined;
}

/** Stands for a load in async contexts, which may outlive it and must not keep its value alive. */
export interface LoadMarker {
  isRunning: boolean;
  /** The transactions that the load has queried after they had written. */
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
