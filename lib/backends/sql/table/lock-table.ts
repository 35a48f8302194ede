/*
 * What SqlBackend needs of an engine. The policy (attempts, deadlines, waiting, standing back) is written once above
 * this line; SQL texts, the clock expression, how rows come back and how waiters are woken stand below it, per engine.
 */

import type { MarkStore } from '../../../core/contract/marks.js';
import type { Diagnosis } from '../../../sql-common/diagnosis.js';
import type { Priority } from '../pool/connection-scheduler.js';

/** SQLite's drivers are synchronous, and the others are not. */
export type Awaitable<T> = T | Promise<T>;

/** `mayBeDone` is true if an earlier attempt may have been applied although its reply was lost. */
export type Operation<T> = (table: LockTable, mayBeDone: boolean) => Awaitable<T>;

/** Runs an operation on the lock table, with retries until the timeout. */
export type RunOperation = <T>(operation: Operation<T>, timeoutMs?: number) => Promise<T>;

/** One SQL engine. */
export interface Dialect {
  /** Short name for errors and telemetry: `sqlite`. */
  readonly name: string;
  /** Whether a release grants the key to who has waited longest. */
  readonly hasQueue?: boolean;
  /** Connects, and makes the table where that is the engine's custom. */
  open(): Promise<LockTable>;
  /** What an error of {@link open} or of a {@link LockTable} means. */
  diagnose(error: unknown): Diagnosis;
}

/**
 * The lock table behind an open connection. Every method is one attempt and fails with the driver's own errors.
 * "Live" and "now" are judged by the database's clock.
 */
export interface LockTable extends SharedLockTable {
  /** The marks table, on the same connection. */
  readonly marks: MarkStore & Pick<LockTable, 'purge'>;
  /**
   * Grants the key unless a live row of another owner stands there: then that row, if it could still be seen. The same
   * owner gets the same block again, because the first reply may have been lost. A provisional grant is extended to the full lease.
   *
   * @param joinsQueue if the key is held, the statement that refuses the owner also adds it to the queue, provided there is room.
   *   With two statements, a process that takes the key in a loop could be between two holds every time the second one runs
   */
  acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue?: boolean,
  ): Awaitable<Grant | RowStatus | undefined>;
  /**
   * The live row, if it is still the owner's, lives for `leaseMs` from now, or longer if it did so before.
   *
   * @returns when that was sent; `undefined`: it was not the owner's any more
   */
  renew(key: string, owner: string, leaseMs: number): Awaitable<SentAt | undefined>;
  /** Gives back the owner's live row, and tells the waiters if there are any. `undefined`: it was not the owner's. */
  release(key: string, owner: string, how: ReleaseParams): Awaitable<ReleaseResult | undefined>;
  /** `undefined`: nobody ever had the key, or it was forgotten. */
  readStatus(key: string): Awaitable<RowStatus | undefined>;
  /**
   * Records that a process is waiting for the key. It writes nothing if the wait marker is still fresh, or if `owner` is in the queue.
   *
   * @param owner given if the waiter may use the queue
   * @returns the row that blocks the waiter; `undefined` if it should call `acquire` now, because the key is free, has been handed to
   *   `owner`, or has room for `owner` in its queue
   */
  waitExclusive(key: string, word: WaitMarker, owner?: string): Awaitable<RowStatus | undefined>;
  /** Only with a queue: takes the owner out of it. `false`: it was not there, but may have been granted the key. */
  dequeue?(key: string, owner: string): Awaitable<boolean>;
  /** Calls `wake` when a release of the key is told, from now on; also for nothing at times. */
  listen(key: string, wake: WakeCallback): Listener;
  /** Forgets idle rows in a bounded slice of the table behind the key `after`; returns where the next slice begins. */
  purge(after: string): Awaitable<string | undefined>;
  /** Settles when the table can be used. */
  ping(): Awaitable<void>;
  /** Closes the connection and wakes every listener. */
  close(): Awaitable<void>;
}

/**
 * The same table for keys that several hold at once. Its row has one owner: a text that names all of them (`shared-locks/sharers.ts`).
 * Whoever comes, renews or leaves reads that text, and puts another in its place, if it still stands there.
 */
interface SharedLockTable {
  /**
   * As `acquire`, for the first of those who share the key. It is not granted if it was shared last, and somebody waits for it alone.
   *
   * @param givesWay whether a waiting writer goes first also after another writer, and not only after readers
   * @returns where it is not granted, how it stands, if that could still be seen
   */
  acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    givesWay: boolean,
  ): Awaitable<Grant | RowSnapshot | undefined>;
  /** `undefined`: as for `look`. */
  readSnapshot(key: string, lane: Priority): Awaitable<RowSnapshot | undefined>;
  /** Puts `next` in the place of what was seen. `false`: something else stands there by now. */
  swapHolders(key: string, seen: RowSnapshot, next: HolderUpdate, lane: Priority): Awaitable<boolean>;
  /** Leaves word that somebody waits, as long as the key is held by the one who was seen. `false`: it is not any more. */
  waitShared(key: string, seen: HolderColumns, ms: number): Awaitable<boolean>;
  /** Who waited for a shared key alone waits no more: ends the word that it has left in so many ms, and tells all who wait. */
  expireWriterMarker(key: string, graceMs: number): Awaitable<void>;
}

/** Who holds a key, and until when. */
export interface HolderColumns {
  /** One owner, or the text that names several. Empty: nobody, or a key that is merely kept. */
  readonly owner: string;
  /** By the database's clock, in ms since the epoch. */
  readonly expiresAt: number;
}

/** Who is to hold a key next, together with others. */
export interface HolderUpdate extends HolderColumns {
  /** How many tokens those who join may use; 0: nobody joins. */
  readonly turns: number;
  /** Whether it has to outlast a crash of the server. */
  readonly isDurable: boolean;
  /** Whether those who have left word are told. */
  readonly isTold: boolean;
}

/** A row in every detail. */
export interface RowSnapshot extends HolderColumns, RowStatus {
  readonly sent: SentAt;
  /** Of the block that was granted last. */
  readonly firstToken: bigint;
  /** Where a text that names several does not stand in this row: whether there is a place for it already. */
  readonly hasOverflowRow?: boolean;
}

/**
 * Monotonic ms just before a statement was written: after there was a connection for it, which may take longer to open than
 * a short lease lasts.
 */
export type SentAt = number;

export interface Grant {
  readonly sent: SentAt;
  readonly first: bigint;
  readonly last: bigint;
  /** How long the lease runs, in ms: less than was asked for when an earlier request had been granted already. */
  readonly remainingMs: number;
}

export function isGrant(answer: Grant | RowStatus | undefined): answer is Grant {
  return answer !== undefined && 'first' in answer;
}

export interface ReleaseParams {
  /** The first token of the block, if the owner knows it. */
  readonly first?: bigint | undefined;
  /** How many tokens of the block were used; the others are given back. */
  readonly used: number;
  /** Keep the key away from everybody for so many ms more. */
  readonly keepMs: number;
  /** Who gets the last place in the queue, if there is one. */
  readonly again?: string | undefined;
}

export interface ReleaseResult {
  /** Whether the key is free now, and another process has left word that it waits. */
  readonly hasWaiters: boolean;
  /** Whether the next one in the queue has the key now. */
  readonly isHandedOff?: boolean;
}

/**
 * Receives a notification. It is only a hint: any database role can send one.
 *
 * @param grantee the owner that a release has handed the key to; without it the key may be free
 */
export type WakeCallback = (grantee?: string) => void;

/** That somebody waits. */
export interface WaitMarker {
  /** How long it is to hold. */
  readonly ttlMs: number;
  /** Where one still holds for so long, none is left. */
  readonly refreshBelowMs: number;
}

export interface RowStatus {
  /** ≤ 0: free. */
  readonly remainingMs: number;
  /** How long the word of waiting still holds; ≤ 0: nobody waits. */
  readonly wantedMs: number;
  /** The last token of the block that was granted last, or the last that was used of it. */
  readonly last: bigint;
  /** Whether several hold the key, or did so last. */
  readonly isShared?: boolean;
  /** Whether a writer waits, who wants it alone. */
  readonly isWriterWaiting?: boolean;
  /** Of one who waits in a queue: how many are before him. */
  readonly waitersAhead?: number;
}

export interface Listener {
  /** Whether tellings arrive at present; where not, the waiter has to look by itself. */
  readonly isListening: boolean;
  close(): void;
}

export function createGrant(first: bigint, sent: SentAt, turns: number, remainingMs: number): Grant {
  return { sent, first, last: first + BigInt(turns - 1), remainingMs };
}
