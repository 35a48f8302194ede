import { systemClock } from '../../../core/util/clock.js';
import { jittered, sleep } from '../../../core/util/retry.js';
import type { LockTable, Operate, Row, Word } from '../table/lock-table.js';
import { Polling, WANTED_MS } from './polling.js';

/** A telling can get lost, and a holder can die: so often a waiter looks by itself. */
export const LOOK_EVERY_MS = 1_000;
/** Whoever is told needs to leave no more than that somebody waits. */
const TOLD: Word = { ms: WANTED_MS, enoughMs: WANTED_MS / 2 };
/** Who waits for the key alone begins to wait anew now and then, and needs a moment to leave word again. */
const GIVEN_UP_AFTER_MS = 240;

/** One way to want a key. */
export interface Waiting {
  /**
   * Looks at the key, and sees to it that a release is told.
   *
   * @returns `undefined`: it may be had
   */
  look(word: Word): Promise<Outlook | undefined>;
  /** The waiter's name in the queue. A handoff to any other owner does not wake it. */
  readonly owner?: string | undefined;
  /** The waiting is over, and has brought nothing. */
  giveUp?(): Promise<void>;
}

export interface Outlook extends Row {
  /** Nobody tells what comes next: it has to be looked for. */
  readonly isUntold?: boolean;
}

/** For who wants the key alone. */
export function waitAlone(key: string, operate: Operate, owner: string | undefined): Waiting {
  let isShared = false;
  return {
    owner,
    look: async (word) => {
      const row = await operate((table) => table.want(key, word, owner));
      // A key that has just become free may have been shared.
      isShared = row?.isShared !== false;
      return row;
    },
    giveUp: async () => {
      if (isShared) await operate((table) => takeBackWord(table, key));
    },
  };
}

/** For who waits no more for the key alone: readers wait behind its word. */
export async function takeBackWord(table: LockTable, key: string): Promise<void> {
  await table.withdraw(key, GIVEN_UP_AFTER_MS);
}

/**
 * Settles when a release is told, when nobody holds the key, or when the signal aborts. Listens first, then leaves word: a
 * release before the word is seen by it, and one after it finds the word and tells.
 */
export async function untilFree(
  table: LockTable,
  key: string,
  signal: AbortSignal,
  since: number,
  waiting: Waiting,
): Promise<void> {
  const woken = new AbortController();
  const wake = (): void => {
    // Without a reason, abort() would build a DOMException on every handoff.
    woken.abort(null);
  };
  const listener = table.listen(key, (grantee) => {
    if (grantee === undefined || waiting.owner === undefined || grantee === waiting.owner) wake();
  });
  const polling = new Polling(since);
  signal.addEventListener('abort', wake);
  try {
    while (!signal.aborted) {
      const word = listener.hears ? TOLD : polling.word(systemClock.mono());
      const row = await waiting.look(word);
      if (row === undefined) break;
      const isTold = listener.hears && row.isUntold !== true;
      const pace = isTold ? LOOK_EVERY_MS : polling.pace(row, word, systemClock.mono());
      await sleep(Math.min(row.remainingMs, jittered(pace)), { signal: woken.signal });
      // After a notification, the next `acquire` finds out whether the key is still free.
      if (woken.signal.aborted) break;
    }
  } finally {
    signal.removeEventListener('abort', wake);
    listener.close();
  }
  if (signal.aborted) await waiting.giveUp?.();
}
