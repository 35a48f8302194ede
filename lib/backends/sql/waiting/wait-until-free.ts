import { systemClock } from '../../../core/util/clock.js';
import { jittered, sleep } from '../../../core/util/retry.js';
import type { LockTable, RunOperation, RowStatus, WaitMarker } from '../table/lock-table.js';
import { PollSchedule, MARKER_TTL_MS } from './poll-schedule.js';

/**
 * The poll interval of a waiter that receives notifications. It still polls, because a notification can be lost or the
 * holder can crash.
 */
export const FALLBACK_POLL_MS = 1_000;
/**
 * A waiter that receives notifications only records that it is waiting, so its marker does not grow with the time
 * waited.
 */
const LISTENER_MARKER: WaitMarker = { ttlMs: MARKER_TTL_MS, refreshBelowMs: MARKER_TTL_MS / 2 };
/**
 * The TTL left on a withdrawn marker. A writer restarts its wait from time to time, and needs a moment to write the
 * marker again.
 */
const WITHDRAWN_MARKER_MS = 240;

/** The part of waiting that differs between exclusive and shared locks. */
export interface WaitStrategy {
  /**
   * Reads the row and, if necessary, writes a wait marker so that the release notifies this waiter.
   *
   * @returns the blocking row; `undefined` if the waiter should try to acquire now
   */
  poll(marker: WaitMarker): Promise<PollResult | undefined>;
  /** The waiter's name in the queue. A handoff to any other owner does not wake it. */
  readonly owner?: string | undefined;
  /** Cleans up after an aborted wait. */
  cancel?(): Promise<void>;
}

export interface PollResult extends RowStatus {
  /** Whether the next change of the row comes without a notification. */
  readonly mustPoll?: boolean;
}

/** Creates the wait strategy for an exclusive lock. */
export function createExclusiveWait(key: string, run: RunOperation, owner: string | undefined): WaitStrategy {
  let isShared = false;
  return {
    owner,
    poll: async (marker) => {
      const row = await run((table) => table.waitExclusive(key, marker, owner));
      // A key that has just become free may have been shared.
      isShared = row?.isShared !== false;
      return row;
    },
    cancel: async () => {
      if (isShared) await run((table) => withdrawWriterMarker(table, key));
    },
  };
}

/** Lets the marker of a writer that has stopped waiting expire soon, because it blocks new readers. */
export async function withdrawWriterMarker(table: LockTable, key: string): Promise<void> {
  await table.expireWriterMarker(key, WITHDRAWN_MARKER_MS);
}

/**
 * Resolves when a notification arrives, the key may be available, or the signal aborts.
 *
 * It subscribes before it writes the wait marker, so no release is missed: the poll sees an earlier release, and a
 * later release finds the marker and notifies.
 */
export async function waitUntilFree(
  table: LockTable,
  key: string,
  signal: AbortSignal,
  since: number,
  strategy: WaitStrategy,
): Promise<void> {
  const woken = new AbortController();
  const wake = (): void => {
    // Without a reason, abort() would build a DOMException on every handoff.
    woken.abort(null);
  };
  const listener = table.listen(key, (grantee) => {
    if (grantee === undefined || strategy.owner === undefined || grantee === strategy.owner) wake();
  });
  const schedule = new PollSchedule(since);
  signal.addEventListener('abort', wake);
  try {
    while (!signal.aborted) {
      const marker = listener.isListening ? LISTENER_MARKER : schedule.marker(systemClock.mono());
      const row = await strategy.poll(marker);
      if (row === undefined) break;
      const expectsNotification = listener.isListening && row.mustPoll !== true;
      const delayMs = expectsNotification ? FALLBACK_POLL_MS : schedule.nextDelayMs(row, marker, systemClock.mono());
      await sleep(Math.min(row.remainingMs, jittered(delayMs)), { signal: woken.signal });
      // After a notification, the next `acquire` finds out whether the key is still free.
      if (woken.signal.aborted) break;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    listener.close();
  }
  if (signal.aborted) await strategy.cancel?.();
}
