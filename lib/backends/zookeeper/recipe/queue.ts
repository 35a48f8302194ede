import type { NodeNames } from './lock-node.js';

/** The position of a znode in the queue of its key. */
export interface QueuePosition {
  /** The predecessors to watch. The znode must wait as long as all of them exist. Empty if the lock is granted. */
  readonly blockers: readonly string[];
  /**
   * For a granted znode: the effective number of permits, if a predecessor requested fewer permits than the znode did.
   */
  readonly permits: number | undefined;
}

/**
 * Decides whether the znode `own` holds the lock, and if not, which predecessors it must watch.
 *
 * Each znode has a limit: 1 if it is exclusive, its number of permits, or infinity if it is shared without permits. A
 * znode holds the lock when it has fewer predecessors than the smallest limit among them and itself. A znode is
 * therefore never granted before an earlier one. For example, with two permits and the queue A, B, C, the znodes A and
 * B hold the lock, and C watches both.
 *
 * The blockers are the nearest predecessors that are enough to keep the znode waiting. Watching fewer could miss the
 * grant, and watching more would cause needless wake-ups. Releasing one of `n` permits wakes at most `n` waiters,
 * however long the queue is.
 */
export function getQueuePosition(own: string, children: readonly string[], names: NodeNames): QueuePosition {
  const queue = names.sortBySequence(children);
  const requested = names.parsePermits(own);
  const nearer: string[] = [];
  let permits = requested;
  for (const name of queue.slice(0, queue.indexOf(own)).reverse()) {
    permits = Math.min(permits, names.parsePermits(name));
    if (nearer.length + 1 >= permits) return { blockers: [name, ...nearer.slice(0, permits - 1)], permits };
    nearer.push(name);
  }

  return { blockers: [], permits: permits < requested ? permits : undefined };
}

/** Returns the znodes that hold the lock, by the rule of {@link getQueuePosition}. */
export function getHolders(children: readonly string[], names: NodeNames): string[] {
  const holders: string[] = [];
  let limit = Infinity;
  for (const name of names.sortBySequence(children)) {
    limit = Math.min(limit, names.parsePermits(name));
    if (holders.length >= limit) break;
    holders.push(name);
  }

  return holders;
}

/**
 * Whether any znode in the queue is waiting. Grants follow the queue order, so it is enough to check the last znode.
 */
export function hasWaiters(children: readonly string[], names: NodeNames): boolean {
  const last = names.sortBySequence(children).at(-1);
  return last !== undefined && getQueuePosition(last, children, names).blockers.length > 0;
}
