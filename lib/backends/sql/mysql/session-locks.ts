/*
 * How a waiter learns of a release on MySQL and MariaDB, which have no notifications.
 *
 * On a contended key, the statement that creates a queue entry takes a session lock (GET_LOCK) named after it. The
 * key's release frees that lock. A waiter blocks on the lock of the entry ahead (state `User lock`), and then calls
 * `acquire`. The join and the release both run under the row lock, so a visible entry already has its session lock, and
 * a woken waiter's `acquire` follows the release's commit.
 *
 * Invariants:
 * - A session lock is only a hint. The row decides who holds the key, and a blocked statement never changes the row.
 * - At most two pooled connections are set aside to hold session locks. These "sessions" leave one connection for
 *   holders and one for other statements.
 * - No statement waits for a session. If the owner's session is missing, blocked or broken, the statement uses the pool.
 * - A connection returns to the pool only without session locks.
 *
 * A waiter polls instead if:
 * - it is outside the queue, or the next release will erase the queue;
 * - it has been queued for MAX_SESSION_MS, or its process has no connection to spare;
 * - the process ahead has no session lock, for example because it found the key uncontended;
 * - `binlog_format` is `STATEMENT` at startup, because the server would log these writes as unsafe;
 * - within SUSPEND_MS, a connection could not be opened, or the server refused GET_LOCK, as Galera may. A refusal does
 *   not fail the call.
 */

import { type ClockTimer, systemClock } from '../../../core/time/clock.js';
import { diagnoseMysql } from '../../../sql-common/mysql.diagnosis.js';
import type { ConnectionScheduler } from '../pool/connection-scheduler.js';
import type { Listener, WakeCallback } from '../table/lock-table.js';
import { LockSession } from './lock-session.js';
import type { MysqlPool } from './mysql.pool.js';
import type { MysqlRunner, UpdateResult } from './mysql.runner.js';
import { BLOCK_MS, type SessionLockStatements } from './session-lock.statements.js';

/**
 * How long an entry keeps its session, so that leaders and standbys leave the sessions to other keys. It is shorter than
 * the time after which polling slows down, and after which an idle connection needs a ping.
 */
export const MAX_SESSION_MS = 4_000;
/** How long all waiters poll after the server has refused a session lock or a connection. */
const SUSPEND_MS = 30_000;

type Write = (runner: MysqlRunner) => Promise<UpdateResult>;

/** The sessions of this process's queue entries. */
export class SessionLocks {
  readonly #byOwner = new Map<string, { readonly session: LockSession; readonly expiry: ClockTimer }>();
  readonly #ending = new Set<Promise<void>>();
  /** Includes the sessions that are still ending. */
  #count = 0;
  #suspendedUntil = -Infinity;

  /** @param limit the maximum number of sessions; 0 makes all waiters poll */
  constructor(
    private readonly pool: MysqlPool,
    private readonly scheduler: ConnectionScheduler,
    private readonly sql: SessionLockStatements,
    private readonly limit: number,
  ) {}

  has(owner: string): boolean {
    return this.#byOwner.has(owner);
  }

  /** Returns the runner of the owner's idle session. A waiter that uses it needs no second connection. */
  getRunner(owner: string): MysqlRunner | undefined {
    const session = this.#byOwner.get(owner)?.session;
    return session?.isIdle ? session.runner : undefined;
  }

  /**
   * Runs a write on a new session. The write must take the owner's session lock if, and only if, it matches the row.
   *
   * @returns `undefined` if the caller must send the write without the session lock
   */
  async lock(owner: string, write: Write): Promise<UpdateResult | undefined> {
    const session = this.has(owner) ? undefined : this.#open();
    if (!session) return undefined;
    this.#assign(owner, session);
    const result = await this.#write(owner, session.runner, write);
    if (result?.id === 0n) void this.#detach(owner, session)?.end(false);
    return result;
  }

  /**
   * Runs a write on the owner's session. The write must release the session lock if it matches the row.
   *
   * @param getHeir returns the owner that takes the session over, if any. A release can queue this process's next
   * owner, and take that owner's session lock in the same write
   * @returns `undefined` if the caller must send the write without the session lock
   */
  async unlock(
    owner: string,
    write: Write,
    getHeir: (result: UpdateResult) => string | undefined,
  ): Promise<UpdateResult | undefined> {
    const session = this.#byOwner.get(owner)?.session;
    if (!session?.isIdle) return undefined;
    const result = await this.#write(owner, session.runner, write);
    if (!result || result.id === 0n || !this.#detach(owner, session)) return result;
    const heir = getHeir(result);
    if (heir === undefined) void session.end(false);
    else this.#assign(heir, session);
    return result;
  }

  /** Releases the owner's session lock in the background, if it still has one. */
  end(owner: string): void {
    const ending = this.#detach(owner)?.end(true);
    if (!ending) return;
    this.#ending.add(ending);
    void ending.then(() => this.#ending.delete(ending));
  }

  /** Ends all sessions, and opens none for a while. It resolves when the sessions have left their connections. */
  async suspend(): Promise<void> {
    this.#suspendedUntil = systemClock.mono() + SUSPEND_MS;
    for (const owner of this.#byOwner.keys()) this.end(owner);
    await Promise.all(this.#ending);
  }

  listen(wake: WakeCallback, owner = ''): Listener {
    return {
      isListening: false,
      block: ({ entryAhead, remainingMs }) => {
        // Nothing releases a session lock when a lease expires.
        if (entryAhead === undefined || remainingMs < BLOCK_MS) return undefined;
        const waiting = this.#byOwner.get(owner)?.session.waitForUnlock(entryAhead);
        return waiting?.then((isUnlocked) => (isUnlocked ? wake() : undefined));
      },
      close: () => undefined,
    };
  }

  #open(): LockSession | undefined {
    if (this.#count >= this.limit || systemClock.mono() < this.#suspendedUntil) return undefined;
    const endReservation = this.scheduler.tryReserve();
    if (!endReservation) return undefined;
    this.#count++;
    return new LockSession(this.pool, this.sql, () => {
      this.#count--;
      endReservation();
    });
  }

  #assign(owner: string, session: LockSession): void {
    this.end(owner);
    this.#byOwner.set(owner, { session, expiry: systemClock.setTimer(() => this.end(owner), MAX_SESSION_MS) });
  }

  /**
   * Takes the session from its owner, and returns it. With `expected`, it does nothing if the owner's session has ended
   * or has been replaced in the meantime.
   */
  #detach(owner: string, expected?: LockSession): LockSession | undefined {
    const assigned = this.#byOwner.get(owner);
    if (!assigned || (expected && assigned.session !== expected)) return undefined;
    assigned.expiry.cancel();
    this.#byOwner.delete(owner);
    return assigned.session;
  }

  async #write(owner: string, runner: MysqlRunner, write: Write): Promise<UpdateResult | undefined> {
    try {
      return await write(runner);
    } catch (error) {
      this.end(owner);
      if (diagnoseMysql(error).kind !== 'permanent') throw error;
      // The server may refuse session locks, as Galera can. Any other cause also fails the caller's plain write.
      void this.suspend();
      return undefined;
    }
  }
}
