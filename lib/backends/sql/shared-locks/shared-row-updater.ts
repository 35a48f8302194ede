import { systemClock } from '../../../core/util/clock.js';
import { sleep } from '../../../core/util/retry.js';
import { RowChangedError } from '../../../sql-common/diagnosis.js';
import type { Priority } from '../pool/connection-scheduler.js';
import type { LockTable, RowSnapshot } from '../table/lock-table.js';
import { SharedHolderList } from './shared-holder-list.js';

const FEW = 8;
const LONGEST_ASIDE_MS = 100;

/** Who shares a key, as it was seen, and as it is to be. */
export class RowDraft {
  holders: SharedHolderList;
  /** How many tokens those who join may use. */
  turns = 0;
  /** A lease that is forgotten in a crash of the server could be granted twice; a release that is costs no more than a lease. */
  isDurable = false;
  /** Whether those who wait are told. */
  shouldNotify = false;

  constructor(readonly snapshot: RowSnapshot) {
    this.holders = SharedHolderList.fromRow(snapshot);
  }
}

/** What one holder or seeker wants to change. */
export class RowChange<T> {
  /** How often others were quicker. */
  conflicts = 0;

  constructor(
    readonly priority: Priority,
    /** May be called again, for another draft. */
    readonly apply: (draft: RowDraft) => T,
  ) {}
}

interface Entry {
  readonly change: RowChange<unknown>;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Changes of who shares a key. Each is made to the row as it was seen, and fails if that has changed. So those that this process wants
 * at the same time are made together: one by one, they would only be in each other's way.
 */
export class SharedRowUpdater {
  /** By key: what waits for the present round. */
  readonly #waiting = new Map<string, Entry[]>();

  /**
   * One attempt.
   *
   * @param seen how the key stands, if that is known
   * @throws OvertakenError when another process was quicker
   */
  update<T>(table: LockTable, key: string, update: RowChange<T>, seen?: RowSnapshot): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const entry = { change: update, resolve, reject };
      const waiting = this.#waiting.get(key);
      if (waiting) {
        waiting.push(entry);
        return;
      }
      void this.#work(table, key, [entry], seen);
    });
  }

  async #work(table: LockTable, key: string, first: readonly Entry[], seen: RowSnapshot | undefined): Promise<void> {
    for (let [round, known] = [first, seen]; round.length > 0; known = undefined) {
      const next: Entry[] = [];
      this.#waiting.set(key, next);
      try {
        for (const settle of await play(table, key, round, known)) settle();
      } catch (error) {
        // Each of them knows how long it may try again.
        for (const { reject } of round) reject(error);
      }
      round = next;
    }
    this.#waiting.delete(key);
  }
}

/** @returns what tells each of them how it has ended */
async function play(
  table: LockTable,
  key: string,
  round: readonly Entry[],
  known: RowSnapshot | undefined,
): Promise<(() => void)[]> {
  const lane = round.some(({ change }) => change.priority === 'holder') ? 'holder' : 'seeker';
  const draft = new RowDraft(known ?? (await table.readSnapshot(key, lane)) ?? NOBODY);
  const before = draft.holders;
  // A place that is given back is for those who have waited for it: who comes just now is too early.
  const inOrder = [...round].sort((one, other) => ORDER[one.change.priority] - ORDER[other.change.priority]);
  const ends = inOrder.map(({ change, resolve, reject }) => {
    try {
      const result = change.apply(draft);
      return () => {
        resolve(result as never);
      };
    } catch (error) {
      return () => {
        reject(error);
      };
    }
  });
  const { snapshot: seen, holders: sharers, turns, isDurable: isLasting, shouldNotify: isTold } = draft;
  if (sharers === before) return ends;
  // Who holds the key alone has taken it meanwhile.
  if (seen.isShared !== true) throw new RowChangedError();
  const since = systemClock.mono();
  if (await table.swapHolders(key, seen, { ...sharers.columns, turns, isDurable: isLasting, isTold }, lane))
    return ends;
  for (const { change } of round) change.conflicts++;
  const lost = Math.max(...round.map(({ change }) => change.conflicts));
  const tookMs = systemClock.mono() - since;
  await sleep(Math.random() * Math.min(tookMs * rivals(lost, sharers.size), LONGEST_ASIDE_MS), { keepAlive: true });
  throw new RowChangedError();
}

/**
 * How many others may be after the same: a whole fleet comes when it is told that the key is free, and leaves when somebody wants it
 * alone. The more there are, the longer each has to stand aside, or nobody would get on.
 */
function rivals(lost: number, sharers: number): number {
  // One that was quicker need not be followed by another.
  return Math.min(2 ** (lost - 1) - 1, 2 * sharers + FEW);
}

const ORDER: Readonly<Record<Priority, number>> = { seeker: 0, holder: 1 };

/** How a key stands that has no row. */
const NOBODY: RowSnapshot = {
  ...{ sent: -Infinity, owner: '', expiresAt: 0, remainingMs: 0, wantedMs: 0 },
  ...{ firstToken: 0n, last: 0n },
};
