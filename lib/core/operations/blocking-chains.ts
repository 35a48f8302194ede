/*
 * Finds blocking chains and deadlocks in the wait-for graph. A holder points to the keys that it waits for, and a key
 * points to its holders.
 *
 * A cycle alone does not prove a deadlock: a permit becomes free as soon as any one of its holders finishes. So this
 * module first finds the keys that can never become free, and names only cycles among those keys. Any other cycle
 * has a way out through a semaphore, and the chain takes that way.
 */

import type { BlockingChain, BlockingLink, HolderInfo, LockInfo } from './lock-info.js';

type Locks = ReadonlyMap<string, LockInfo>;

/** Returns the chains that include one of `keys`, and the cycles that those chains run into. Cycles come first. */
export function findBlockingChains(locks: Locks, keys: ReadonlySet<string>): BlockingChain[] {
  const steps = chooseSteps(locks);
  const awaited = new Set([...steps.values()].map(({ nextKey }) => nextKey));
  const blocked = [...steps].filter(([, { nextKey }]) => nextKey !== undefined).map(([key]) => key);
  // Chains start at keys that no holder waits for. The keys that remain unvisited are on cycles.
  const starts = [...blocked.filter((key) => !awaited.has(key)), ...blocked.filter((key) => awaited.has(key))];
  const visited = new Set<string>();
  const chains: BlockingChain[] = [];
  const cycles = new Map<string, BlockingChain>();

  for (const start of starts) {
    if (visited.has(start)) continue;
    const { links, cycleStart } = follow(start, steps);
    for (const { key } of links) visited.add(key);
    if (!links.some(({ key }) => keys.has(key))) continue;

    if (cycleStart === undefined) {
      chains.push({ links, isCycle: false });
      continue;
    }

    const cycle = links.slice(cycleStart);
    const cycleName = cycle
      .map(({ key }) => key)
      .sort()
      .join('\n');
    if (!cycles.has(cycleName)) cycles.set(cycleName, { links: cycle, isCycle: true });
    // The keys that lead into the cycle form a chain of their own.
    if (cycleStart > 0) chains.push({ links: links.slice(0, cycleStart + 1), isCycle: false });
  }

  return [...cycles.values(), ...chains];
}

/** Returns the shortest path of keys from `start` to one of `targets`, on which each key's holder waits for the next. */
export function findWaitPath(
  start: string,
  targets: readonly string[],
  getAwaitedKeys: (key: string) => readonly string[],
): string[] | undefined {
  const paths = new Map([[start, [start]]]);

  // The loop also visits the paths that it adds.
  for (const [key, path] of paths) {
    for (const next of getAwaitedKeys(key)) {
      if (targets.includes(next)) return [...path, next];
      if (!paths.has(next)) paths.set(next, [...path, next]);
    }
  }

  return undefined;
}

/** The one edge of the graph that a chain follows from a key: a holder, and a key that this holder waits for. */
interface Step {
  readonly holder: HolderInfo | undefined;
  readonly nextKey: string | undefined;
}

/** Follows the steps to a holder that is not waiting, or until a key repeats. `cycleStart` is the index of that key. */
function follow(start: string, steps: ReadonlyMap<string, Step>): { links: BlockingLink[]; cycleStart?: number } {
  const links: BlockingLink[] = [];
  const positions = new Map<string, number>();

  for (let key: string | undefined = start; key !== undefined; key = steps.get(key)?.nextKey) {
    const cycleStart = positions.get(key);
    if (cycleStart !== undefined) return { links, cycleStart };
    positions.set(key, links.length);
    links.push({ key, holder: steps.get(key)?.holder });
  }

  return { links };
}

/** Returns the step of each key. The steps form cycles only among the keys that can never become free. */
function chooseSteps(locks: Locks): Map<string, Step> {
  const { stuck, exits } = findStuckKeys(locks);
  const preferred = new Map([...locks.values()].map((lock) => [lock.key, chooseStep(lock, stuck)]));
  const steps = new Map(preferred);

  for (const [key, exit] of exits) {
    const { links, cycleStart } = follow(key, preferred);
    const runsInCircle = cycleStart !== undefined && !links.some((link) => stuck.has(link.key));
    if (runsInCircle) steps.set(key, exit);
  }

  return steps;
}

/** Picks the holder that best explains why the key is not free: a deadlocked one, else a waiting one, else the oldest. */
function chooseStep(lock: LockInfo, stuck: ReadonlySet<string>): Step {
  const { holders } = lock;
  // One revoked permit ends the deadlock of a semaphore, so an operator must see it before revoking another grant.
  const revoked = isSemaphore(lock) ? holders.filter(({ revocation }) => revocation) : [];

  for (const holder of [...revoked, ...holders]) {
    const nextKey = holder.waitsFor.find((key) => stuck.has(key));
    if (nextKey !== undefined) return { holder, nextKey };
  }

  return toStep(holders.find(({ waitsFor }) => waitsFor.length > 0) ?? holders[0]);
}

/** Picks a holder that can free a permit: one that does not wait, else an unknown one, else one that is not stuck. */
function chooseExit({ holders, unknownHolders }: LockInfo, isHolderStuck: (holder: HolderInfo) => boolean): Step {
  const running = holders.find(({ waitsFor }) => waitsFor.length === 0);
  if (running || unknownHolders > 0) return toStep(running);
  return toStep(holders.find((holder) => !isHolderStuck(holder)));
}

function toStep(holder: HolderInfo | undefined): Step {
  return { holder, nextKey: holder?.waitsFor[0] };
}

function isSemaphore({ holders }: LockInfo): boolean {
  return holders.some(({ permits }) => permits !== undefined);
}

/**
 * Starts with all keys, and removes those that can become free until none is left to remove. The exit of a removed
 * semaphore leads only to keys that were removed before it, and therefore never back to the semaphore.
 */
function findStuckKeys(locks: Locks): { stuck: Set<string>; exits: Map<string, Step> } {
  const exits = new Map<string, Step>();
  const stuck = new Set(locks.keys());
  const isHolderStuck = ({ waitsFor }: HolderInfo): boolean => waitsFor.some((key) => stuck.has(key));
  // A semaphore is stuck only if all of its holders are. For any other lock, one stuck holder is enough.
  const isKeyStuck = (lock: LockInfo): boolean =>
    isSemaphore(lock)
      ? lock.unknownHolders === 0 && lock.holders.every(isHolderStuck)
      : lock.holders.some(isHolderStuck);

  const blockedBy = new Map([...locks.keys()].map((key) => [key, [] as LockInfo[]]));

  for (const lock of locks.values()) {
    for (const key of lock.holders.flatMap(({ waitsFor }) => waitsFor)) blockedBy.get(key)?.push(lock);
  }

  const pending = [...locks.values()];

  // The loop also visits the locks that it adds.
  for (const lock of pending) {
    if (!stuck.has(lock.key) || isKeyStuck(lock)) continue;
    if (isSemaphore(lock)) exits.set(lock.key, chooseExit(lock, isHolderStuck));
    stuck.delete(lock.key);
    for (const blocked of blockedBy.get(lock.key) ?? []) pending.push(blocked);
  }

  return { stuck, exits };
}
