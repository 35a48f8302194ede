import type { AcquireRequest, Busy, Hold, LockBackend, Wish } from '../../core/contract/backend.js';
import { systemClock } from '../../core/util/clock.js';
import { deadlineOf, OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { isLockError, LockBackendError } from '../../core/contract/errors.js';
import { backOff } from '../../sql-common/back-off.js';
import type { Diagnosis } from '../../sql-common/diagnosis.js';
import { Janitor } from './janitor.js';
import { type Dialect, isGrant, type LockTable } from './table/lock-table.js';
import { GRANT_MS, MAX_TURNS } from './table/lock-row.js';
import { SqlMarks } from './marks/sql.marks.js';
import { acquireShare } from './shared-locks/acquire-share.js';
import { leaving } from './shared-locks/share.hold.js';
import { SharedRows } from './shared-locks/shared-rows.js';
import { waitForShare } from './shared-locks/wait-for-share.js';
import { type Operate, type Operation, SqlHold } from './sql.hold.js';
import { StandBack } from './waiting/stand-back.js';
import { takeBackWord, untilFree, waitAlone } from './waiting/until-free.js';

/** Shorter than the bound of the caller, who would have to take the outcome for unknown. */
const OPERATION_MS = 0.9 * OPERATION_TIMEOUT_MS;

type Transient = Exclude<Diagnosis['trouble'], 'unprepared' | 'fault'>;

/** The policy that all SQL engines share. Each key is one row, and each statement is a transaction of its own. */
export class SqlBackend implements LockBackend {
  readonly name: string;
  readonly waits = false;
  readonly ownsConnections = true;
  readonly maxTurns = MAX_TURNS;
  readonly shares = true;
  readonly marks = new SqlMarks((key) => this.#operatorOn(key));
  readonly #standBack = new StandBack();
  readonly #rows = new SharedRows();
  readonly #janitor = new Janitor((after) => this.#operate((table) => table.purge(after)));
  // Private to the language, not only to the compiler: who logs a backend must not log its credentials.
  readonly #dialect: Dialect;
  #opening: Promise<LockTable> | undefined;
  #table: LockTable | undefined;
  /** How often it was closed: what began before must not open it again, and grant a key that nobody would give back. */
  #closings = 0;

  constructor(dialect: Dialect) {
    this.#dialect = dialect;
    this.name = dialect.name;
  }

  /** Short leases stay out of the queue. Its grant lasts 2.5 s, so a dead holder would keep the key for longer than its lease. */
  keepsPlaces(leaseMs: number): boolean {
    return this.#dialect.hasQueue === true && leaseMs > GRANT_MS;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const { key, owner, turns, leaseMs } = request;
    // A wrapper around this backend may copy only the fields of an older release.
    const { joinsQueue = request.mayWait && this.keepsPlaces(leaseMs) } = request;
    const operate = this.#operatorOn(key, this.#closings);
    if (joinsQueue && this.#standBack.wasJustQueued(owner)) return { busy: true };
    if (this.#standBack.has(key)) {
      await this.#standBack.pass(key, () => operate((table) => table.look(key)), request.signal);
    }
    if (request.mode === 'shared') return await acquireShare(request, operate, this.#rows, this.#standBack);
    const answer = await operate((table) => table.acquire(key, owner, turns, leaseMs, joinsQueue));
    if (!isGrant(answer)) return { busy: true, remainingMs: Math.max(answer?.remainingMs ?? 0, 0) };
    // What remains, not what was asked for: a repeated request finds a lease that has been running for a while.
    const deadline = deadlineOf(answer.sent, Math.min(answer.remainingMs, leaseMs));
    return new SqlHold(key, owner, answer, deadline, this.#operatorOn(key), this.#standBack);
  }

  async freed(
    key: string,
    signal: AbortSignal,
    since = systemClock.mono(),
    wish?: Wish | AcquireRequest,
  ): Promise<void> {
    // Whoever gives up because of the close has a last thing to do, and must not open the store again for that.
    const operate = this.#operatorOn(key, this.#closings);
    const owner = wish && 'owner' in wish ? wish.owner : undefined;
    const waiting =
      wish?.mode === 'shared'
        ? waitForShare(key, wish.permits ?? Infinity, operate, since)
        : waitAlone(key, operate, owner);
    await operate((table) => untilFree(table, key, signal, since, waiting));
  }

  async abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    const operate = this.#operatorOn(key, this.#closings);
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
    await this.#operate((table) => table.ping());
  }

  async close(): Promise<void> {
    const opening = this.#opening;
    this.#opening = undefined;
    this.#closings++;
    const table = await opening?.catch(() => undefined);
    if (table === undefined) return;
    if (this.#table === table) {
      this.#table = undefined;
      this.#janitor.stop();
      this.marks.stop();
    }
    await table.close();
  }

  #operatorOn(key: string | undefined, closings?: number): Operate {
    return (operation, boundMs) => this.#operate(operation, boundMs, key, closings);
  }

  async #operate<T>(
    operation: Operation<T>,
    boundMs = OPERATION_MS,
    key?: string,
    closings = this.#closings,
  ): Promise<T> {
    const until = systemClock.mono() + boundMs;
    let table = this.#table;
    let mayBeDone = false;
    for (let failed = 1; ; failed++) {
      let trouble: Transient;
      try {
        this.#refuseIfClosed(closings, mayBeDone, key);
        if (table === undefined) {
          table = await this.#opened();
          // While it was opened.
          this.#refuseIfClosed(closings, mayBeDone, key);
        }
        return await operation(table, mayBeDone);
      } catch (cause) {
        if (isLockError(cause)) throw cause;
        const diagnosis = this.#dialect.diagnose(cause);
        // Before there is a table nothing was sent.
        mayBeDone ||= table !== undefined && diagnosis.outcome === 'unknown';
        const found = diagnosis.trouble;
        if (!isTransient(found) || systemClock.mono() >= until) {
          throw new LockBackendError(diagnosis.message, {
            outcome: mayBeDone ? 'unknown' : 'not-applied',
            transient: isTransient(found),
            unprepared: found === 'unprepared',
            ...{ key, backend: this.name, cause },
          });
        }
        trouble = found;
      }
      await backOff(failed, trouble);
    }
  }

  /** @throws LockBackendError when it was closed since so many closings */
  #refuseIfClosed(closings: number, mayBeDone: boolean, key: string | undefined): void {
    if (closings === this.#closings) return;
    const message = 'The lock store was closed before it could do this.';
    throw new LockBackendError(message, { outcome: mayBeDone ? 'unknown' : 'not-applied', key, backend: this.name });
  }

  /** One connection, however many ask for it at once; a failure is not remembered. */
  #opened(): Promise<LockTable> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #open(): Promise<LockTable> {
    const closings = this.#closings;
    const table = await this.#inTime(this.#dialect.open());
    if (closings !== this.#closings) return table;
    this.#table = table;
    this.#janitor.start();
    this.marks.start();
    return table;
  }

  /** Drivers have been seen to wait for ever: one that comes too late is closed, and the next call opens another. */
  #inTime(opening: Promise<LockTable>): Promise<LockTable> {
    return new Promise((resolve, reject) => {
      const timer = systemClock.setTimer(() => {
        const message = 'The lock store did not answer while it was opened. Check that it is reachable.';
        reject(new LockBackendError(message, { outcome: 'not-applied', transient: true, backend: this.name }));
        opening.then((late) => late.close()).catch(() => undefined);
      }, OPERATION_MS);
      opening.then(resolve, reject).finally(() => {
        timer.cancel();
      });
    });
  }
}

function isTransient(trouble: Diagnosis['trouble']): trouble is Transient {
  return trouble === 'rival' || trouble === 'link';
}
