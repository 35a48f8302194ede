/*
 * A lease lingers if it is still held, although its caller has moved on and may consider it released. That happens while a
 * method offers its leases to a subscriber, and after that subscriber has left (see `kept-lease.ts`). A lease stops
 * lingering when it is in use again or has been released. The code that would notice the difference first waits for that:
 *
 * - a call with `wait: 0`, which would find the key busy;
 * - a call that would exceed the quota of held keys;
 * - the holder of a joined lease, which would neither await its release nor learn of a loss.
 *
 * The functions that wait return `undefined` if no such lease lingers, so that the usual case creates no promise.
 */

import { toStoreKey } from '../contract/key.js';
import { listScopes } from '../lease/lease-scope.js';
import type { InternalLease } from '../lease/internal-lease.js';

/** Resolves when the leases of one call stop lingering. */
type Lingering = Promise<void>;
/** The backend and the key of a lingering lease, or a lease that it has joined. */
type Subject = string | InternalLease;

/** Process-wide, because several Lockers can use one backend. */
const bySubject = new Map<Subject, Set<Lingering>>();

/**
 * Call this in the async context that holds the leases.
 *
 * @returns a function to call when the leases are in use again, or have been released. It may be called repeatedly
 */
export function startLingering(leases: readonly InternalLease[]): () => void {
  let resolveLingering!: () => void;
  const lingering = new Promise<void>((resolve) => (resolveLingering = resolve));
  const keys = leases.map(({ backend, storeKey }) => toSubject(backend, storeKey));
  const subjects = [...keys, ...listJoinedLeases(leases)];
  for (const subject of subjects)
    bySubject.set(subject, (bySubject.get(subject) ?? new Set<Lingering>()).add(lingering));
  return () => {
    for (const subject of subjects) {
      const others = bySubject.get(subject);
      others?.delete(lingering);
      if (others?.size === 0) bySubject.delete(subject);
    }
    resolveLingering();
  };
}

/**
 * Waits for the leases that linger on these keys.
 *
 * @throws LockKeyError if a key is invalid
 */
export function waitForLingeringOn(
  backend: string,
  namespace: string,
  keys: string | readonly string[],
): Promise<unknown> | undefined {
  if (bySubject.size === 0) return undefined;
  return waitForAll([keys].flat().map((key) => toSubject(backend, toStoreKey(namespace, key))));
}

/** Waits for the lingering leases of the calls that have joined these leases. */
export function waitForNestedLingering(leases: readonly InternalLease[]): Promise<unknown> | undefined {
  return bySubject.size === 0 ? undefined : waitForAll(leases);
}

/** Waits for the leases of one call. That is enough, because all that find no subscriber are released together. */
export function waitForAnyLingering(): Promise<unknown> | undefined {
  const [oldest = []] = bySubject.values();
  const [lingering] = oldest;
  return lingering;
}

/** Whether a call that has joined this lease, at any depth, does more than linger. */
export function hasBusyNestedCall(lease: InternalLease): boolean {
  return lease.hasReentrantCalls && lease.reentrantCalls.count() > (bySubject.get(lease)?.size ?? 0);
}

/** Keys contain no control characters, so the results cannot collide. */
function toSubject(backend: string, storeKey: string): string {
  return `${backend}\n${storeKey}`;
}

function waitForAll(subjects: readonly Subject[]): Promise<unknown> | undefined {
  const found = subjects.flatMap((subject) => [...(bySubject.get(subject) ?? [])]);
  return found.length > 0 ? Promise.all(found) : undefined;
}

function listJoinedLeases(leases: readonly InternalLease[]): InternalLease[] {
  const joined = new Set(leases.flatMap((lease) => lease.listOuterLeases()));
  if (joined.size === 0) return [];
  const enclosing = listScopes().flatMap((scope) => scope.leases);
  return enclosing.filter((outer) => joined.has(outer));
}
