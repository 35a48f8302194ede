/*
 * The locks that a call holds, as the check of the lock order (`lock-order.ts`) records them. Each level of nested calls holds
 * the locks of the level above it, and one more. So the levels share a linked list, instead of each copying it.
 */

import { createHash } from 'node:crypto';
import type { LockMode } from '../contract/backend.js';

/** A lease of the calling code. `order` is the checker of the Locker that granted it. */
export interface HeldLock<Checker> {
  readonly storeKey: string;
  readonly mode: LockMode;
  readonly isLive: boolean;
  readonly isReentrant: boolean;
  readonly context: { readonly order: Checker | undefined };
}

/**
 * A "path" is the list of held locks. Each link is the innermost lock of its path, and `outer` has the rest. It refers
 * to no lease, so a recorded call keeps none alive.
 */
export interface HeldPath<Checker> {
  readonly checker: Checker;
  readonly key: string;
  readonly mode: LockMode;
  readonly outer: HeldPath<Checker> | undefined;
  readonly length: number;
  /** Equal for paths with the same locks in the same order. */
  readonly digest: string;
  /** How many recorded calls refer to this path, directly or through a path with one more lock. */
  users: number;
}

interface Identified {
  readonly id: string;
}

/** The path that last ended with each lease. */
const paths = new WeakMap<object, HeldPath<Identified>>();

/** @param locks innermost first. Those that have ended, or whose Locker has no checker, are left out */
export function getHeldPath<Checker extends Identified>(
  locks: readonly HeldLock<Checker>[],
): HeldPath<Checker> | undefined {
  let path: HeldPath<Checker> | undefined;

  for (const lock of locks.toReversed()) {
    const checker = lock.context.order;
    if (!checker || !lock.isLive) continue;

    const known = paths.get(lock) as HeldPath<Checker> | undefined;
    if (known && known.outer === path) path = known;
    else if (!lock.isReentrant || !includes(path, checker, lock.storeKey)) path = extend(path, checker, lock);
  }

  return path;
}

function extend<Checker extends Identified>(
  outer: HeldPath<Checker> | undefined,
  checker: Checker,
  lock: HeldLock<Checker>,
): HeldPath<Checker> {
  const { storeKey: key, mode } = lock;
  const digest = createHash('sha256')
    .update(`${outer?.digest ?? ''} ${checker.id} ${key}`)
    .digest('base64');
  const path = { checker, key, mode, outer, length: (outer?.length ?? 0) + 1, digest, users: 0 };
  paths.set(lock, path);
  return path;
}

function includes<Checker>(path: HeldPath<Checker> | undefined, checker: Checker, key: string): boolean {
  let link = path;
  while (link && !(link.checker === checker && link.key === key)) link = link.outer;
  return link !== undefined;
}
