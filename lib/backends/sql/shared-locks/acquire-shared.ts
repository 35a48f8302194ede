import type { AcquireRequest, Busy, Hold } from '../../../core/contract/backend.js';
import { systemClock } from '../../../core/util/clock.js';
import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { RowChangedError } from '../../../sql-common/diagnosis.js';
import { isGrant, type RunOperation } from '../table/lock-table.js';
import type { FairnessDelay } from '../waiting/fairness-delay.js';
import { type SharedGrant, SharedHold } from './shared.hold.js';
import { RowChange, type RowDraft, type SharedRowUpdater } from './shared-row-updater.js';
import { blockedForMs, encodeFirstHolder, remainingYieldMs } from './shared-holder-list.js';

/** Who is overtaken for so long is told that the key is busy, and comes again. */
const PATIENCE_MS = OPERATION_TIMEOUT_MS / 2;

/** Asks for a share of a key, or for a permit: a place among the owners of its row. */
export async function acquireShared(
  request: AcquireRequest,
  operate: RunOperation,
  rows: SharedRowUpdater,
  standBack: FairnessDelay,
): Promise<Hold | Busy> {
  const { key, owner, turns, leaseMs, permits, mayWait, since } = request;
  const until = systemClock.mono() + PATIENCE_MS;
  // Who does not wait can have a free key at once.
  const waysMs = (): number => (mayWait ? remainingYieldMs(since) : 0);
  const joining: RowChange<SharedGrant | Busy> = new RowChange('seeker', (draft) =>
    join(draft, request, waysMs(), joining.conflicts > 0 && systemClock.mono() > until),
  );
  const answer = await operate(async (table): Promise<SharedGrant | Busy> => {
    const first = await table.acquireShared(key, encodeFirstHolder(owner, permits), turns, leaseMs, waysMs() > 0);
    if (first && isGrant(first)) return { ...first, count: Number(first.last - first.first) + 1 };
    return await rows.update(table, key, joining, first);
  });
  return 'busy' in answer ? answer : new SharedHold(request, answer, operate, rows, standBack);
}

function join(draft: RowDraft, request: AcquireRequest, waysMs: number, isOverdue: boolean): SharedGrant | Busy {
  const { owner, turns, leaseMs, permits = Infinity } = request;
  const { snapshot: seen, holders: sharers } = draft;
  const limit = sharers.limit(permits);
  const share = { sent: seen.sent, first: seen.firstToken, permits: limit < permits ? limit : undefined };
  const ownMs = sharers.remainingMs(owner);
  // An earlier request was granted, and its answer was lost. It is written again: a crash of the server could still undo it.
  if (ownMs !== undefined) {
    draft.holders = sharers.withRenewal(owner, leaseMs);
    draft.isDurable = true;
    return { ...share, count: Math.min(turns, Number(seen.last - seen.firstToken) + 1), remainingMs: leaseMs };
  }
  const remainingMs = blockedForMs(seen, sharers, permits, waysMs);
  // Nothing is wrong with the store: in a large fleet it takes a while until all have joined.
  if (remainingMs > 0 || isOverdue) return { busy: true, remainingMs: Math.max(remainingMs, 0) };
  // Given back just now: whoever takes it next is the first again.
  if (seen.remainingMs <= 0) throw new RowChangedError();
  draft.holders = sharers.withHolder(owner, permits, leaseMs);
  draft.turns = Math.max(draft.turns, turns);
  draft.isDurable = true;
  return { ...share, count: turns, remainingMs: leaseMs };
}
