// An ORM's own read gets a lock if the snapshot is too old for it (see snapshot.tracker.ts). That lock can cause a deadlock
// in a later statement. The application has not asked for the lock, so the error must name it.

import type { SnapshotTracker } from './snapshot.tracker.js';

const DEADLOCK = 1213;
const ADVICE =
  'nestjs-locked has added a lock to a read of the ORM, because the snapshot of the fenced transaction ' +
  'was too old. That lock can cause this deadlock. Run the fenced transaction at READ COMMITTED, unless its code relies on ' +
  'gap locks, that is, locks a range or a row that may be missing.';

const withAddedLock = new WeakSet<SnapshotTracker>();

export function recordAddedLock(snapshot: SnapshotTracker): void {
  withAddedLock.add(snapshot);
}

/** Adds advice to a deadlock that an added lock may have caused. The error keeps its class and codes, for retry loops. */
export function explainDeadlock(snapshot: SnapshotTracker | undefined, error: unknown): void {
  const deadlock = Object(error) as Error & { readonly errno?: unknown };
  if (!snapshot || !withAddedLock.has(snapshot) || deadlock.errno !== DEADLOCK) return;

  const message = `${deadlock.message}. ${ADVICE}`;
  Object.assign(deadlock, { message, stack: deadlock.stack?.replace(deadlock.message, message) });
}
