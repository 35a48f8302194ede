import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../core/contract/backend.js';
import { systemClock } from '../../core/util/clock.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import type { MarkStore } from '../../core/contract/marks.js';
import { type Dialect, isGrant } from './table/lock-table.js';
import { GRANT_MS, MAX_TURNS } from './table/lock-row.js';
import { acquireShare } from './shared-locks/acquire-share.js';
import { leaving } from './shared-locks/share.hold.js';
import { SharedRows } from './shared-locks/shared-rows.js';
import { waitForShare } from './shared-locks/wait-for-share.js';
import { SqlConnection } from './sql.connection.js';
import { SqlHold } from './sql.hold.js';
import { StandBack } from './waiting/stand-back.js';
import { takeBackWord, untilFree, waitAlone } from './waiting/until-free.js';

/** The lock policy that all SQL engines share. Each key is one row, and each statement is its own transaction. */
export class SqlBackend implements LockBackend {
  readonly name: string;
  readonly waits = false;
  readonly ownsConnections = true;
  readonly maxTurns = MAX_TURNS;
  readonly shares = true;
  readonly marks: MarkStore = {
    read: (key) => this.#connection.run((table) => table.marks.read(key), key),
    replace: (key, ...change) => this.#connection.run((table) => table.marks.replace(key, ...change), key),
  };
  readonly #standBack = new StandBack();
  readonly #rows = new SharedRows();
  readonly #connection: SqlConnection;
  readonly #hasQueue: boolean;

  constructor(dialect: Dialect) {
    this.#connection = new SqlConnection(dialect);
    this.#hasQueue = dialect.hasQueue === true;
    this.name = dialect.name;
  }

  /**
   * Short leases stay out of the queue, because its provisional grant would outlast them. This is an arrow function, so that it also
   * works on a wrapper that inherits from this backend with `Object.create`.
   */
  readonly keepsPlaces = (leaseMs: number): boolean => this.#hasQueue && leaseMs > GRANT_MS;

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, turns, leaseMs } = request;
    // A wrapper around this backend may copy only the fields of an older release.
    const { joinsQueue = request.mayWait && this.keepsPlaces(leaseMs) } = request;
    const operate = this.#connection.untilClosed(key);
    if (joinsQueue && this.#standBack.wasJustQueued(owner)) return { busy: true };
    if (this.#standBack.has(key)) {
      await this.#standBack.pass(key, () => operate((table) => table.look(key)), request.signal);
    }
    if (request.mode === 'shared') return await acquireShare(request, operate, this.#rows, this.#standBack);
    const answer = await operate((table) => table.acquire(key, owner, turns, leaseMs, joinsQueue));
    if (!isGrant(answer)) return { busy: true, remainingMs: Math.max(answer?.remainingMs ?? 0, 0) };
    // What remains, not what was asked for: a repeated request finds a lease that has been running for a while.
    const deadline = deadlineOf(answer.sent, Math.min(answer.remainingMs, leaseMs));
    return new SqlHold(key, owner, answer, deadline, this.#connection.reopening(key), this.#standBack);
  }

  async freed(
    key: string,
    signal: AbortSignal,
    since = systemClock.mono(),
    wish?: Wish | AcquireRequest,
  ): Promise<void> {
    // A waiter that gives up at shutdown still withdraws its wait marker, and must not reopen the table for that.
    const operate = this.#connection.untilClosed(key);
    const owner = wish && 'owner' in wish ? wish.owner : undefined;
    const waiting =
      wish?.mode === 'shared'
        ? waitForShare(key, wish.permits ?? Infinity, operate, since)
        : waitAlone(key, operate, owner);
    await operate((table) => untilFree(table, key, signal, since, waiting));
  }

  async abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    const operate = this.#connection.untilClosed(key);
    const left = leaving(owner);
    await operate(async (table) => {
      if (wish?.mode === 'shared') {
        await this.#rows.change(table, key, left);
        return;
      }
      if ((await table.leave?.(key, owner)) === true) return;
      // Tokens stay where they are: nobody knows how many were used.
      await table.release(key, owner, { used: MAX_TURNS, keepMs: 0 });
      await takeBackWord(table, key);
    });
  }

  async ping(): Promise<void> {
    await this.#connection.run((table) => table.ping());
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}
