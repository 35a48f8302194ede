import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { isLockError, LockBackendError } from '../../core/contract/errors.js';
import { systemClock } from '../../core/util/clock.js';
import { backOff } from '../../sql-common/back-off.js';
import { PurgeScheduler } from './purge-scheduler.js';
import type { Dialect, LockTable, RunOperation, Operation } from './table/lock-table.js';

/** Shorter than the caller's timeout, after which the caller must treat the outcome as unknown. */
const TIMEOUT_MS = 0.9 * OPERATION_TIMEOUT_MS;

/** Opens the lock table on first use, retries transient failures, and purges old rows while the table is open. */
export class SqlConnection {
  readonly #purgeSchedulers = [
    new PurgeScheduler((after) => this.run((table) => table.purge(after))),
    new PurgeScheduler((after) => this.run((table) => table.marks.purge(after))),
  ];
  // A `#` field, so that logging a backend does not print its credentials.
  readonly #dialect: Dialect;
  #opening: Promise<LockTable> | undefined;
  #table: LockTable | undefined;
  /**
   * Counts calls of `close`. An older operation must not reopen the table, or it could take a key that nobody releases.
   */
  #generation = 0;

  constructor(dialect: Dialect) {
    this.#dialect = dialect;
  }

  /** Runs operations on a key, and reopens the table if it was closed. */
  reopening(key: string): RunOperation {
    return (operation, timeoutMs) => this.run(operation, key, timeoutMs);
  }

  /** Runs operations on a key, and rejects them after the next `close`. */
  untilClosed(key: string): RunOperation {
    const generation = this.#generation;
    return (operation, timeoutMs) => this.run(operation, key, timeoutMs, generation);
  }

  /**
   * Runs an operation, and retries conflicts and connection failures until the timeout.
   *
   * @throws LockBackendError in place of the driver's error
   */
  async run<T>(
    operation: Operation<T>,
    key?: string,
    timeoutMs = TIMEOUT_MS,
    generation = this.#generation,
  ): Promise<T> {
    const deadline = systemClock.mono() + timeoutMs;
    let table = this.#table;
    let mayBeDone = false;
    for (let attempt = 1; ; attempt++) {
      try {
        this.#assertOpen(generation, mayBeDone, key);
        if (table === undefined) {
          table = await this.#ensureOpen();
          this.#assertOpen(generation, mayBeDone, key);
        }
        return await operation(table, mayBeDone);
      } catch (cause) {
        if (isLockError(cause)) throw cause;
        const { kind, outcome, message } = this.#dialect.diagnose(cause);
        // Nothing was sent if the table could not be opened.
        mayBeDone ||= table !== undefined && outcome === 'unknown';
        const transient = kind === 'conflict' || kind === 'connection';
        if (!transient || systemClock.mono() >= deadline) {
          throw new LockBackendError(message, {
            outcome: mayBeDone ? 'unknown' : 'not-applied',
            unprepared: kind === 'unprepared',
            ...{ transient, key, backend: this.#dialect.name, cause },
          });
        }
        await backOff(attempt, kind);
      }
    }
  }

  async close(): Promise<void> {
    const opening = this.#opening;
    this.#opening = undefined;
    this.#generation++;
    const table = await opening?.catch(() => undefined);
    if (table === undefined) return;
    if (this.#table === table) {
      this.#table = undefined;
      for (const scheduler of this.#purgeSchedulers) scheduler.stop();
    }
    await table.close();
  }

  #assertOpen(generation: number, mayBeDone: boolean, key: string | undefined): void {
    if (generation === this.#generation) return;
    const outcome = mayBeDone ? 'unknown' : 'not-applied';
    const message = 'The lock backend was closed before the operation completed.';
    throw new LockBackendError(message, { outcome, key, backend: this.#dialect.name });
  }

  /** Concurrent callers share one attempt. A failure is not cached. */
  #ensureOpen(): Promise<LockTable> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  async #open(): Promise<LockTable> {
    const generation = this.#generation;
    const table = await this.#withTimeout(this.#dialect.open());
    if (generation !== this.#generation) return table;
    this.#table = table;
    for (const scheduler of this.#purgeSchedulers) scheduler.start();
    return table;
  }

  /**
   * A driver can hang while it connects. A table that opens after the timeout is closed, and the next call opens
   * another.
   */
  #withTimeout(opening: Promise<LockTable>): Promise<LockTable> {
    return new Promise((resolve, reject) => {
      const timer = systemClock.setTimer(() => {
        const message = `Connecting to the lock database timed out after ${String(TIMEOUT_MS)} ms. Check that the database is reachable.`;
        reject(new LockBackendError(message, { outcome: 'not-applied', transient: true, backend: this.#dialect.name }));
        opening.then((late) => late.close()).catch(() => undefined);
      }, TIMEOUT_MS);
      opening.then(resolve, reject).finally(() => {
        timer.cancel();
      });
    });
  }
}
