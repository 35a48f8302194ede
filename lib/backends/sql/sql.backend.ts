import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../core/contract/backend.js';
import { systemClock } from '../../core/util/clock.js';
import { deadlineOf } from '../../core/contract/deadline.js';
import type { MarkStore } from '../../core/contract/marks.js';
import { type Dialect, isGrant } from './table/lock-table.js';
import { PROVISIONAL_GRANT_MS, MAX_TURNS } from './table/lock-row.js';
import { acquireShared } from './shared-locks/acquire-shared.js';
import { createReleaseChange } from './shared-locks/shared.hold.js';
import { SharedRowUpdater } from './shared-locks/shared-row-updater.js';
import { createSharedWait } from './shared-locks/shared-wait.js';
import { SqlConnection } from './sql.connection.js';
import { SqlHold } from './sql.hold.js';
import { FairnessDelay } from './waiting/fairness-delay.js';
import { withdrawWriterMarker, waitUntilFree, createExclusiveWait } from './waiting/wait-until-free.js';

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
  readonly #standBack = new FairnessDelay();
  readonly #rows = new SharedRowUpdater();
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
  readonly keepsPlaces = (leaseMs: number): boolean => this.#hasQueue && leaseMs > PROVISIONAL_GRANT_MS;

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, turns, leaseMs } = request;
    // A wrapper around this backend may copy only the fields of an older release.
    const { joinsQueue = request.mayWait && this.keepsPlaces(leaseMs) } = request;
    const operate = this.#connection.untilClosed(key);
    if (joinsQueue && this.#standBack.wasJustQueued(owner)) return { busy: true };
    if (this.#standBack.has(key)) {
      await this.#standBack.wait(key, () => operate((table) => table.readStatus(key)), request.signal);
    }
    if (request.mode === 'shared') return await acquireShared(request, operate, this.#rows, this.#standBack);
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
        ? createSharedWait(key, wish.permits ?? Infinity, operate, since)
        : createExclusiveWait(key, operate, owner);
    await operate((table) => waitUntilFree(table, key, signal, since, waiting));
  }

  async abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    const operate = this.#connection.untilClosed(key);
    const left = createReleaseChange(owner);
    await operate(async (table) => {
      if (wish?.mode === 'shared') {
        await this.#rows.update(table, key, left);
        return;
      }
      if ((await table.dequeue?.(key, owner)) === true) return;
      // Tokens stay where they are: nobody knows how many were used.
      await table.release(key, owner, { used: MAX_TURNS, keepMs: 0 });
      await withdrawWriterMarker(table, key);
    });
  }

  async ping(): Promise<void> {
    await this.#connection.run((table) => table.ping());
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}
