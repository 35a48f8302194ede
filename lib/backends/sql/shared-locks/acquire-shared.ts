/*
 * Shared locks (read locks and semaphore permits) in the lock table.
 *
 * The `owner` column of the key's row lists all shared holders, each with its own expiry. The first holder takes the
 * row with one statement, like an exclusive holder. Every later join, renewal and release reads the row, edits the list
 * in this process, and writes it back with a compare-and-swap (see SharedRowUpdater).
 *
 * Invariants:
 * - `expires_at` is the latest expiry in the list, so an exclusive caller sees the key as held until the last holder is
 *   gone.
 * - A holder is only added to the exact list that was read, so concurrent joins cannot exceed the permit limit.
 * - A waiting writer's wait marker keeps new holders out, except in the first few ms of a shared hold. Readers
 *   therefore cannot starve a writer.
 *
 * docs/internals/storage-formats.md describes the stored data.
 */

import type { AcquireRequest, Busy, Hold } from '../../../core/contract/backend.js';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { systemClock } from '../../../core/util/clock.js';
import { RowChangedError } from '../../../sql-common/diagnosis.js';
import { isGrant, type RunOperation } from '../table/lock-table.js';
import type { FairnessDelay } from '../waiting/fairness-delay.js';
import { type SharedGrant, SharedHold } from './shared.hold.js';
import { RowChange, type RowDraft, type SharedRowUpdater } from './shared-row-updater.js';
import { blockedForMs, encodeFirstHolder, remainingYieldMs } from './shared-holder-list.js';

/** Makes one attempt to acquire a read lock or a permit. */
export async function acquireShared(
  request: AcquireRequest,
  run: RunOperation,
  updater: SharedRowUpdater,
  fairnessDelay: FairnessDelay,
  operationTimeoutMs: number,
): Promise<Hold | Busy> {
  const { key, owner, turns, leaseMs, permits, mayWait, since } = request;
  // A caller whose compare-and-swap keeps failing until then gets a busy result instead of an error, and can try again.
  const deadline = systemClock.mono() + TIMEOUT_SHARES.sqlSharedJoin * operationTimeoutMs;
  // A caller that will not wait does not yield a free key to the next writer.
  const yieldMs = (): number => (mayWait ? remainingYieldMs(since) : 0);
  const joinChange: RowChange<SharedGrant | Busy> = new RowChange('acquirer', (draft) =>
    addHolder(draft, request, yieldMs(), joinChange.conflicts > 0 && systemClock.mono() > deadline),
  );
  const result = await run(async (table): Promise<SharedGrant | Busy> => {
    const attempt = await table.acquireShared(key, encodeFirstHolder(owner, permits), turns, leaseMs, yieldMs() > 0);
    if (attempt && isGrant(attempt)) return { ...attempt, count: Number(attempt.last - attempt.first) + 1 };
    return await updater.update(table, key, joinChange, attempt);
  });
  return 'busy' in result ? result : new SharedHold(request, result, run, updater, fairnessDelay);
}

function addHolder(
  draft: RowDraft,
  request: AcquireRequest,
  yieldMs: number,
  hasTimedOut: boolean,
): SharedGrant | Busy {
  const { owner, turns, leaseMs, permits = Infinity } = request;
  const { snapshot, holders } = draft;
  const limit = holders.limit(permits);
  const grant = { sent: snapshot.sent, first: snapshot.firstToken, permits: limit < permits ? limit : undefined };
  const existingLeaseMs = holders.remainingMs(owner);
  // An earlier attempt was granted, but its reply was lost. Write the entry again, because a server crash could still
  // undo it.
  if (existingLeaseMs !== undefined) {
    draft.holders = holders.withRenewal(owner, leaseMs);
    draft.isDurable = true;
    return { ...grant, count: Math.min(turns, Number(snapshot.last - snapshot.firstToken) + 1), remainingMs: leaseMs };
  }
  const remainingMs = blockedForMs(snapshot, holders, permits, yieldMs);
  // Repeated conflicts are not a backend failure: when many processes join concurrently, some have to wait.
  if (remainingMs > 0 || hasTimedOut) return { busy: true, remainingMs: Math.max(remainingMs, 0) };
  // The last holder has just left. Retry, so that this caller takes the row as the first holder.
  if (snapshot.remainingMs <= 0) throw new RowChangedError();
  draft.holders = holders.withHolder(owner, permits, leaseMs);
  draft.turns = Math.max(draft.turns, turns);
  draft.isDurable = true;
  return { ...grant, count: turns, remainingMs: leaseMs };
}
