import { systemClock } from '../../../core/time/clock.js';
import { STALE_WRITER_MARKER_MS } from '../table/lock-row.js';
import type { RunOperation, RowSnapshot, WaitMarker } from '../table/lock-table.js';
import type { WaitStrategy } from '../waiting/wait-until-free.js';
import { blockedForMs, remainingYieldMs, SharedHolderList } from './shared-holder-list.js';

/**
 * The range of the TTL of a permit waiter's marker, which grows with the wait. It is short because a marker outlives its
 * waiter, and slows other processes down until it expires.
 */
const PERMIT_MARKER = { minTtlMs: 250, maxTtlMs: 1_200 };

/**
 * Creates the wait strategy for a permit, or for a read lock if `permits` is `Infinity`. Each poll reads the row, and
 * returns `undefined` if the waiter can try to acquire now. Otherwise it refreshes the row's wait marker if necessary,
 * so that a release notifies this waiter.
 */
export function createSharedWait(key: string, permits: number, run: RunOperation, since: number): WaitStrategy {
  const chooseMarker = ({ isShared, isWriterWaiting }: RowSnapshot, marker: WaitMarker): WaitMarker => {
    if (isShared === true) {
      const ttlMs = Math.min(PERMIT_MARKER.minTtlMs + systemClock.mono() - since, PERMIT_MARKER.maxTtlMs);
      return { ttlMs, refreshBelowMs: ttlMs / 2 };
    }

    // The key is held exclusively. A writer's marker also makes the release notify this waiter, so that marker is
    // replaced only once it is stale.
    return isWriterWaiting === true
      ? { ...marker, refreshBelowMs: Math.min(marker.refreshBelowMs, STALE_WRITER_MARKER_MS) }
      : marker;
  };

  return {
    poll: (marker) =>
      run(async (table) => {
        const snapshot = await table.readSnapshot(key, 'acquirer');
        if (snapshot === undefined) return undefined;
        const remainingMs = blockedForMs(
          snapshot,
          SharedHolderList.fromRow(snapshot),
          permits,
          remainingYieldMs(since),
        );
        if (remainingMs <= 0) return undefined;
        // The key is free but reserved for a writer. No notification will announce what that writer does, so this
        // waiter must poll.
        const result = { ...snapshot, remainingMs, mustPoll: snapshot.remainingMs <= 0 };
        const isBehindWriter = snapshot.isShared === true && snapshot.isWriterWaiting === true;
        // No marker is written for a free key, behind a writer that waits for shared holders, or for a key that only
        // `minHold` keeps.
        if (result.mustPoll || isBehindWriter || snapshot.owner === '') return result;
        const { ttlMs, refreshBelowMs } = chooseMarker(snapshot, marker);
        const isMarkerFresh = snapshot.wantedMs >= refreshBelowMs;
        if (!isMarkerFresh && !(await table.waitShared(key, snapshot, ttlMs))) return undefined;
        // Poll again by the time the marker expires, because a release sends no notification after that.
        return { ...result, remainingMs: Math.min(remainingMs, isMarkerFresh ? snapshot.wantedMs : ttlMs) };
      }),
  };
}
