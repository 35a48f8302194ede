import type { NodeNames } from './lock-node.js';

/** Where a node stands among those who want the same key. */
export interface Position {
  /** Nodes before it: it has to wait as long as all of them are there. None: the key is granted. */
  readonly inTheWay: readonly string[];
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
export function positionOf(own: string, children: readonly string[], names: NodeNames): Position {
  const queue = names.inOrder(children);
  const wanted = names.permitsOf(own);
  const later: string[] = [];
  let permits = wanted;
  for (const name of queue.slice(0, queue.indexOf(own)).reverse()) {
    permits = Math.min(permits, names.permitsOf(name));
    if (later.length + 1 >= permits) return { inTheWay: [name, ...later.slice(0, permits - 1)], permits };
    later.push(name);
  }
  return { inTheWay: [], permits: permits < wanted ? permits : undefined };
}

/** Whether somebody waits. Then the last one does. */
export function isAwaited(children: readonly string[], names: NodeNames): boolean {
  const last = names.inOrder(children).at(-1);
  return last !== undefined && positionOf(last, children, names).inTheWay.length > 0;
}
