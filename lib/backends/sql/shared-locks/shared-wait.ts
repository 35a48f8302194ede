import { systemClock } from '../../../core/util/clock.js';
import { STALE_WRITER_MARKER_MS, MAX_PERMIT_MARKER_MS } from '../table/lock-row.js';
import type { RunOperation, RowSnapshot, WaitMarker } from '../table/lock-table.js';
import type { WaitStrategy } from '../waiting/wait-until-free.js';
import { blockedForMs, remainingYieldMs, SharedHolderList } from './shared-holder-list.js';

/** So long the first word of who waits for a place lasts. A word outlives its waiter, and slows the others down until it ends. */
const SHORTEST_WORD_MS = 250;

/** For who shares the key with others, so that no more than `permits` hold it. */
export function createSharedWait(key: string, permits: number, operate: RunOperation, since: number): WaitStrategy {
  const wordIn = ({ isShared, isWriterWaiting: isWantedAlone }: RowSnapshot, word: WaitMarker): WaitMarker => {
    if (isShared === true) {
      const ms = Math.min(SHORTEST_WORD_MS + systemClock.mono() - since, MAX_PERMIT_MARKER_MS);
      return { ttlMs: ms, refreshBelowMs: ms / 2 };
    }
    return isWantedAlone === true
      ? { ...word, refreshBelowMs: Math.min(word.refreshBelowMs, STALE_WRITER_MARKER_MS) }
      : word;
  };

  return {
    poll: (word) =>
      operate(async (table) => {
        const seen = await table.readSnapshot(key, 'seeker');
        if (seen === undefined) return undefined;
        const remainingMs = blockedForMs(seen, SharedHolderList.fromRow(seen), permits, remainingYieldMs(since));
        if (remainingMs <= 0) return undefined;
        // Who wants the key alone is told of the last release. What it does then has to be looked for.
        const outlook = { ...seen, remainingMs, mustPoll: seen.remainingMs <= 0 };
        const isClosed = seen.isShared === true && seen.isWriterWaiting === true;
        // A key without an owner is merely kept.
        if (outlook.mustPoll || isClosed || seen.owner === '') return outlook;
        const { ttlMs: ms, refreshBelowMs: enoughMs } = wordIn(seen, word);
        const isSaid = seen.wantedMs >= enoughMs;
        if (!isSaid && !(await table.waitShared(key, seen, ms))) return undefined;
        // Nobody is told any more when that word has ended.
        return { ...outlook, remainingMs: Math.min(remainingMs, isSaid ? seen.wantedMs : ms) };
      }),
  };
}
