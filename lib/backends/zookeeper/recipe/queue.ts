import type { NodeNames } from './lock-node.js';

/** Where a node stands among those who want the same key. */
export interface QueuePosition {
  /** Nodes before it: it has to wait as long as all of them are there. None: the key is granted. */
  readonly blockers: readonly string[];
  /** How many may hold the key at once, where somebody before it names fewer than it does itself. */
  readonly permits: number | undefined;
}

/**
 * The key is granted to a node when fewer stand before it than the smallest number that one of them, or it itself, names. Who
 * wants the key alone names 1. So nobody is granted it before somebody who came earlier.
 *
 * In the way are the last ones that are enough to keep it waiting. With fewer of them watched, its grant could be missed; more
 * would wake it for nothing. So one of `n` permits that is given back wakes `n` nodes at most, however many wait.
 */
export function getQueuePosition(own: string, children: readonly string[], names: NodeNames): QueuePosition {
  const queue = names.sortBySequence(children);
  const wanted = names.parsePermits(own);
  const later: string[] = [];
  let permits = wanted;
  for (const name of queue.slice(0, queue.indexOf(own)).reverse()) {
    permits = Math.min(permits, names.parsePermits(name));
    if (later.length + 1 >= permits) return { blockers: [name, ...later.slice(0, permits - 1)], permits };
    later.push(name);
  }
  return { blockers: [], permits: permits < wanted ? permits : undefined };
}

/** Whether somebody waits. Then the last one does. */
export function hasWaiters(children: readonly string[], names: NodeNames): boolean {
  const last = names.sortBySequence(children).at(-1);
  return last !== undefined && getQueuePosition(last, children, names).blockers.length > 0;
}
