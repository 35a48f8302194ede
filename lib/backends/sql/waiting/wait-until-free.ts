import { systemClock } from '../../../core/util/clock.js';
import { jittered, sleep } from '../../../core/util/retry.js';
import type { LockTable, RunOperation, RowStatus, WaitMarker } from '../table/lock-table.js';
import { PollSchedule, MARKER_TTL_MS } from './poll-schedule.js';

/** A telling can get lost, and a holder can die: so often a waiter looks by itself. */
export const FALLBACK_POLL_MS = 1_000;
/** Whoever is told needs to leave no more than that somebody waits. */
const TOLD: WaitMarker = { ttlMs: MARKER_TTL_MS, refreshBelowMs: MARKER_TTL_MS / 2 };
/** Who waits for the key alone begins to wait anew now and then, and needs a moment to leave word again. */
const GIVEN_UP_AFTER_MS = 240;

/** One way to want a key. */
export interface WaitStrategy {
  /**
   * Looks at the key, and sees to it that a release is told.
   *
   * @returns `undefined`: it may be had
   */
  poll(word: WaitMarker): Promise<PollResult | undefined>;
  /** The waiter's name in the queue. A handoff to any other owner does not wake it. */
  readonly owner?: string | undefined;
  /** The waiting is over, and has brought nothing. */
  cancel?(): Promise<void>;
}

export interface PollResult extends RowStatus {
  /** Nobody tells what comes next: it has to be looked for. */
  readonly mustPoll?: boolean;
}

/** For who wants the key alone. */
export function createExclusiveWait(key: string, operate: RunOperation, owner: string | undefined): WaitStrategy {
  let isShared = false;
  return {
    owner,
    poll: async (word) => {
      const row = await operate((table) => table.waitExclusive(key, word, owner));
      // A key that has just become free may have been shared.
      isShared = row?.isShared !== false;
      return row;
    },
    cancel: async () => {
      if (isShared) await operate((table) => withdrawWriterMarker(table, key));
    },
  };
}

/** For who waits no more for the key alone: readers wait behind its word. */
export async function withdrawWriterMarker(table: LockTable, key: string): Promise<void> {
  await table.expireWriterMarker(key, GIVEN_UP_AFTER_MS);
}

/**
 * Settles when a release is told, when nobody holds the key, or when the signal aborts. Listens first, then leaves word: a
 * release before the word is seen by it, and one after it finds the word and tells.
 */
export async function waitUntilFree(
  table: LockTable,
  key: string,
  signal: AbortSignal,
  since: number,
  waiting: WaitStrategy,
): Promise<void> {
  const woken = new AbortController();
  const wake = (): void => {
    // Without a reason, abort() would build a DOMException on every handoff.
    woken.abort(null);
  };
  const listener = table.listen(key, (grantee) => {
    if (grantee === undefined || waiting.owner === undefined || grantee === waiting.owner) wake();
  });
  const polling = new PollSchedule(since);
  signal.addEventListener('abort', wake);
  try {
    while (!signal.aborted) {
      const word = listener.isListening ? TOLD : polling.marker(systemClock.mono());
      const row = await waiting.poll(word);
      if (row === undefined) break;
      const isTold = listener.isListening && row.mustPoll !== true;
      const pace = isTold ? FALLBACK_POLL_MS : polling.nextDelayMs(row, word, systemClock.mono());
      await sleep(Math.min(row.remainingMs, jittered(pace)), { signal: woken.signal });
      // After a notification, the next `acquire` finds out whether the key is still free.
      if (woken.signal.aborted) break;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    listener.close();
  }
  if (signal.aborted) await waiting.cancel?.();
}
