/*
 * The interface between SqlBackend and a SQL engine. SqlBackend implements retries, deadlines, waiting and fairness
 * once for all engines. Each engine provides its SQL, its clock expression, result parsing and wake-up notifications.
 *
 * Each key is one row. `lock-row.ts` explains its columns and the wait marker, and `queue.ts` the queue and the
 * handoff. A "writer" is a waiter for the exclusive lock. `turns` is the number of fencing tokens that a grant
 * reserves.
 */

import type { MarkStore } from '../../../core/contract/marks.js';
import type { Diagnosis } from '../../../sql-common/diagnosis.js';
import type { Priority } from '../pool/connection-scheduler.js';

/** SQLite's drivers are synchronous, and the others are not. */
export type Awaitable<T> = T | Promise<T>;

/** `mayBeDone` is true if an earlier attempt may have been applied although its reply was lost. */
export type Operation<T> = (table: LockTable, mayBeDone: boolean) => Awaitable<T>;

/**
 * Runs an operation on the lock table, with retries until the timeout.
 *
 * @param request once its signal has aborted, a connection failure is not retried
 */
export type RunOperation = <T>(
  operation: Operation<T>,
  timeoutMs?: number,
  request?: { readonly signal: AbortSignal },
) => Promise<T>;

/** One SQL engine. */
export interface Dialect {
  /** A short name for errors and telemetry, such as `sqlite`. */
  readonly name: string;
  /** Whether the engine keeps a queue of waiters in the row (see `queue.ts`). */
  readonly hasQueue?: boolean;
  /** The number of connections, if the engine has a pool. */
  readonly poolSize?: number;
  /**
   * Connects, and creates the lock table if the engine or its settings call for that.
   *
   * @param timeoutMs the operation timeout, from which the driver's timeouts are derived
   */
  open(timeoutMs?: number): Promise<LockTable>;
  /** Classifies an error thrown by {@link open} or by a {@link LockTable} method. */
  diagnose(error: unknown): Diagnosis;
}

/**
 * The lock table on an open connection. Every method makes one attempt and throws the driver's own errors. Expiry is
 * always judged by the database's clock.
 */
export interface LockTable extends SharedLockTable {
  /** The table of small compare-and-set records, such as job records and heartbeats. It uses the same connection. */
  readonly marks: MarkStore & Pick<LockTable, 'purge'>;
  /**
   * Grants the key with `turns` fencing tokens, unless another owner holds it. A retry by the same owner gets the same
   * tokens, because the first reply may have been lost. If a release has already handed the key to this owner for a
   * short time, that grant is extended to the full lease.
   *
   * @param joinsQueue whether to add the owner to the queue if the key is held and the queue has room. One statement
   * must both try to acquire and join. A separate join could miss every time, by running just when a process that locks
   * the key in a loop has released it
   * @returns the grant, or the blocking row; `undefined` if the key was not granted and the row could not be read
   */
  acquire(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    joinsQueue?: boolean,
  ): Awaitable<Grant | RowStatus | undefined>;
  /**
   * Extends the owner's unexpired lease to at least `leaseMs` from now.
   *
   * @returns when the statement was sent; `undefined` if the owner no longer holds the key
   */
  renew(key: string, owner: string, leaseMs: number): Awaitable<SentAt | undefined>;
  /**
   * Releases the owner's unexpired lease, and notifies any waiters. Returns `undefined` if the owner did not hold the
   * key.
   */
  release(key: string, owner: string, params: ReleaseParams): Awaitable<ReleaseResult | undefined>;
  /** Returns `undefined` if the key has no row, because it was never locked or was purged. */
  readStatus(key: string): Awaitable<RowStatus | undefined>;
  /**
   * Records that a process is waiting for the key, by writing a wait marker. It writes nothing if the stored marker is
   * still fresh, or if `owner` is in the queue. Call `listen` first, or a release may go unnoticed.
   *
   * @param owner given if the waiter may use the queue
   * @returns the row that blocks the waiter; `undefined` if the waiter should call `acquire` now, because the key is
   * free, has been handed to `owner`, or has room for `owner` in its queue
   */
  waitExclusive(key: string, marker: WaitMarker, owner?: string): Awaitable<RowStatus | undefined>;
  /**
   * Removes the owner from the queue, on engines that have one. Returns `false` if the owner was not queued. The key
   * may already have been handed to it.
   */
  dequeue?(key: string, owner: string): Awaitable<boolean>;
  /**
   * Dequeues or releases an owner that another instance of the backend has stored. Only PostgreSQL needs it, where the
   * stored name includes the ID of the instance (see `postgres/process-channel.ts`).
   */
  abandonForeign?(key: string, owner: string, params: ReleaseParams): Awaitable<void>;
  /**
   * Subscribes `wake` to the key's wake-up notifications. Spurious calls are possible.
   *
   * @param owner given if the waiter may use the queue. It is then not woken by a handoff to another owner
   */
  listen(key: string, wake: WakeCallback, owner?: string): Listener;
  /**
   * Scans a limited number of rows after the key `after`, and deletes those that have long been idle. Returns the last
   * key scanned, or `undefined` at the end of the table.
   */
  purge(after: string): Awaitable<string | undefined>;
  /** Checks that the table can be queried. */
  ping(): Awaitable<void>;
  /** Fails if the server is read-only, and changes nothing. Only for engines that have a server. */
  probeWrite?(): Awaitable<void>;
  /** Closes the connection and wakes every listener. */
  close(): Awaitable<void>;
}

/**
 * The operations for shared locks. The `owner` column lists all holders (see `shared-locks/shared-holder-list.ts`). To
 * join, renew or release, a process reads the list and replaces it with a compare-and-swap.
 */
export interface SharedLockTable {
  /**
   * Like `acquire`, for the first shared holder. A free key is refused if its last hold was shared and a writer is
   * waiting.
   *
   * @param yieldsToWriters whether a waiting writer also goes first after an exclusive hold
   * @returns the grant, or a snapshot of the blocking row; `undefined` if the key was not granted and the row could not
   * be read
   */
  acquireShared(
    key: string,
    owner: string,
    turns: number,
    leaseMs: number,
    yieldsToWriters: boolean,
  ): Awaitable<Grant | RowSnapshot | undefined>;
  /** Returns `undefined` if the key has no row. */
  readSnapshot(key: string, priority: Priority): Awaitable<RowSnapshot | undefined>;
  /** Replaces the holders with `next`. Returns `false` if they have changed since `snapshot` was read. */
  swapHolders(key: string, snapshot: RowSnapshot, next: HolderUpdate, priority: Priority): Awaitable<boolean>;
  /**
   * Writes a reader's or permit waiter's marker. Returns `false` if it wrote nothing, because the holders have changed
   * or expired since `snapshot` was read.
   */
  waitShared(key: string, snapshot: HolderColumns, ttlMs: number): Awaitable<boolean>;
  /**
   * Called when a writer stops waiting for shared holders. Shortens its wait marker to `graceMs` and notifies waiters.
   */
  expireWriterMarker(key: string, graceMs: number): Awaitable<void>;
}

/** The `owner` and `expires_at` columns of a row. */
export interface HolderColumns {
  /**
   * The exclusive holder with its queue, or the list of shared holders. Empty after a release, even if the `minHold`
   * option keeps the key locked.
   */
  readonly owner: string;
  /** By the database's clock, in ms since the epoch. */
  readonly expiresAt: number;
}

/** The new shared holders of a key, and how to write them. */
export interface HolderUpdate extends HolderColumns {
  /** The number of fencing tokens to issue to the joining holders; 0 if no holder joins. */
  readonly turns: number;
  /** Whether the write must survive a server crash. */
  readonly isDurable: boolean;
  /** Whether to notify the waiters, if the row has a live wait marker. */
  readonly shouldNotify: boolean;
}

/** The full state of a row when it was read. */
export interface RowSnapshot extends HolderColumns, RowStatus {
  readonly sent: SentAt;
  /** The first token of the latest grant. */
  readonly firstToken: bigint;
  /**
   * MySQL only: whether the marks table already has the row that stores this key's holder list when it is too long for
   * `owner`.
   */
  readonly hasOverflowRow?: boolean;
}

/**
 * The monotonic time in ms just before a statement was sent. It is taken after a connection is available, because
 * connecting can take longer than a short lease.
 */
export type SentAt = number;

export interface Grant {
  readonly sent: SentAt;
  readonly first: bigint;
  readonly last: bigint;
  /** The remaining lease in ms. It can be less than requested if an earlier attempt had already been granted. */
  readonly remainingMs: number;
}

export function isGrant(result: Grant | RowStatus | undefined): result is Grant {
  return result !== undefined && 'first' in result;
}

export interface ReleaseParams {
  /** The first token of the grant, if the owner knows it. */
  readonly first?: bigint | undefined;
  /** How many tokens of the grant were used. The rest can be granted again. */
  readonly used: number;
  /** Keeps the key unavailable for this many ms after the release (`minHold`). */
  readonly keepMs: number;
  /** The owner ID of this process's next acquisition. If the release hands the key to a waiter, this ID is queued. */
  readonly again?: string | undefined;
}

export interface ReleaseResult {
  /** Whether the row has a live wait marker, and the key was not handed off. */
  readonly hasWaiters: boolean;
  /** Whether the key was handed to the first waiter in the queue. */
  readonly isHandedOff?: boolean;
}

/** Receives a wake-up notification. A notification is only a hint, because any database role can send one. */
export type WakeCallback = () => void;

/** How to write the wait marker, which records that a process is waiting for a key (see `lock-row.ts`). */
export interface WaitMarker {
  readonly ttlMs: number;
  /** The write is skipped while the row's marker has at least this many ms left. */
  readonly refreshBelowMs: number;
}

export interface RowStatus {
  /** The remaining lease in ms. Zero or less means that the key is free. */
  readonly remainingMs: number;
  /** The remaining TTL of the wait marker (`wanted_until`) in ms. Zero or less means that there is no live marker. */
  readonly wantedMs: number;
  /** The last token of the latest grant. After an exclusive release, the last token that was used. */
  readonly last: bigint;
  /** Whether the current or most recent hold is shared. */
  readonly isShared?: boolean;
  /** Whether the wait marker belongs to a writer (an exclusive waiter). */
  readonly isWriterWaiting?: boolean;
  /** For a waiter that uses the queue: the number of waiters ahead of it. */
  readonly waitersAhead?: number;
  /** MySQL only: the name of the queue entry whose release will hand the key to this waiter. */
  readonly entryAhead?: string | undefined;
}

/** How a waiter learns of a release: by NOTIFY on PostgreSQL, a session lock on MySQL, and a file on SQLite. */
export interface Listener {
  /** Whether notifications are currently being delivered. If not, the waiter has to poll. */
  readonly isListening: boolean;
  /**
   * Replaces the delay between two polls with a short wait in the server, during which a release wakes the waiter. The
   * promise never rejects.
   *
   * @returns `undefined` if that is not possible for this row
   */
  block?(row: RowStatus): Promise<void> | undefined;
  close(): void;
}

export function createGrant(first: bigint, sent: SentAt, turns: number, remainingMs: number): Grant {
  return { sent, first, last: first + BigInt(turns - 1), remainingMs };
}
