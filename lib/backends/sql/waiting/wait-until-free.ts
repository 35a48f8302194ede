import { systemClock } from '../../../core/time/clock.js';
import { jittered, sleep } from '../../../core/time/retry.js';
import type { LockTable, RunOperation, RowStatus, WaitMarker } from '../table/lock-table.js';
import { type PollSchedule, MARKER_TTL_MS } from './poll-schedule.js';

/**
 * The poll interval of a waiter that receives notifications. It still polls, because a notification can be lost or the
 * holder can crash.
 */
export const FALLBACK_POLL_MS = 1_000;
/**
 * The wait marker of a waiter that receives notifications. A marker is a value in the key's row that records that a
 * process is waiting. Unlike a polling waiter's marker, this one has a fixed TTL, because it does not need to show
 * which waiter is the oldest.
 */
const LISTENER_MARKER: WaitMarker = { ttlMs: MARKER_TTL_MS, refreshBelowMs: MARKER_TTL_MS / 2 };
/**
 * How long a writer's (exclusive waiter's) marker stays valid after the writer stops waiting. It is not removed
 * immediately, because a writer restarts its wait from time to time, and needs a moment to write the marker again.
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
  /** The waiter's name in the queue. The waiter is not woken when a release hands the key to another owner. */
  readonly owner?: string | undefined;
  /** Cleans up after an aborted wait. */
  cancel?(): Promise<void>;
}

export interface PollResult extends RowStatus {
  /** Whether the waiter has to poll, because no notification will be sent for the next change of the row. */
  readonly mustPoll?: boolean;
}

/** Creates the wait strategy for an exclusive lock. */
export function createExclusiveWait(key: string, run: RunOperation, owner: string | undefined): WaitStrategy {
  let isShared = false;
  return {
    owner,
    poll: async (marker) => {
      const row = await run((table) => table.waitExclusive(key, marker, owner));
      // If no row is returned, the key may have just been released by shared holders, so assume that it was shared.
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
 * It subscribes to notifications before it writes the wait marker, so no release is missed. The poll detects a release
 * that happens before the marker is written, and any later release finds the marker and sends a notification.
 */
export async function waitUntilFree(
  table: LockTable,
  key: string,
  signal: AbortSignal,
  schedule: PollSchedule,
  strategy: WaitStrategy,
): Promise<void> {
  const woken = new AbortController();

  const wake = (): void => {
    // Without a reason, abort() would build a DOMException on every handoff.
    woken.abort(null);
  };

  const listener = table.listen(key, wake, strategy.owner);
  signal.addEventListener('abort', wake);

  try {
    while (!signal.aborted) {
      const marker = listener.isListening ? LISTENER_MARKER : schedule.marker(systemClock.mono());
      const row = await strategy.poll(marker);
      if (row === undefined) break;
      const expectsNotification = listener.isListening && row.mustPoll !== true;
      const delayMs = expectsNotification ? FALLBACK_POLL_MS : schedule.nextDelayMs(row, marker, systemClock.mono());
      const blocked = woken.signal.aborted ? undefined : listener.block?.(row);
      if (blocked) await untilDoneOrAborted(blocked, woken.signal);
      else await sleep(Math.min(row.remainingMs, jittered(delayMs)), { signal: woken.signal });
      // After a notification, the next `acquire` finds out whether the key is still free.
      if (woken.signal.aborted) break;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    listener.close();
  }

  if (signal.aborted) await strategy.cancel?.();
}

function untilDoneOrAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      signal.removeEventListener('abort', end);
      resolve();
    };

    signal.addEventListener('abort', end);
    void work.then(end);
  });
}
