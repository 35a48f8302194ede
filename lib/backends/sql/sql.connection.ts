import { OPERATION_TIMEOUT_MS } from '../../core/contract/deadline.js';
import { isLockError, LockBackendError } from '../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import { systemClock } from '../../core/time/clock.js';
import { withTimeout } from '../../core/time/watchdog.js';
import { backOff } from '../../sql-common/back-off.js';
import { unwrapDriverError } from '../../sql-common/diagnosis.js';
import { describeDroppedTable } from '../../sql-common/missing-table.js';
import { getKnownOutcome } from './pool/known-outcomes.js';
import { PurgeScheduler } from './purge-scheduler.js';
import type { Dialect, LockTable, RunOperation, Operation } from './table/lock-table.js';

/** Opens the lock table on first use, retries transient failures, and purges old rows while the table is open. */
export class SqlConnection {
  /** The operation timeout, in ms. The driver's timeouts are derived from it when the table is opened. */
  timeoutMs = OPERATION_TIMEOUT_MS;
  /** The key of the latest operation, at which the first purge begins. */
  #lastKey: string | undefined;
  readonly #lockPurge = new PurgeScheduler(
    (after) => this.run((table) => table.purge(after)),
    () => this.#lastKey,
  );
  readonly #markPurge = new PurgeScheduler(
    (after) => this.run((table) => table.marks.purge(after)),
    () => this.#lastKey,
  );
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
    return (operation, timeoutMs, request) => this.run(operation, key, timeoutMs, generation, request);
  }

  /**
   * Runs an operation, and retries conflicts and connection failures until the timeout.
   *
   * @throws LockBackendError in place of the driver's error
   */
  async run<T>(
    operation: Operation<T>,
    key?: string,
    timeoutMs = this.#retryTimeoutMs,
    generation = this.#generation,
    request?: { readonly signal?: AbortSignal },
  ): Promise<T> {
    const deadline = systemClock.mono() + timeoutMs;
    this.#lastKey = key ?? this.#lastKey;
    let table = this.#table;
    // Whether an earlier attempt may have been applied, although it failed.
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
        const knownOutcome = getKnownOutcome(cause);
        if (isLockError(cause)) throw mayBeDone || knownOutcome === 'unknown' ? withUnknownOutcome(cause) : cause;
        const { kind, outcome, message } = this.#dialect.diagnose(cause);
        const transient = kind === 'conflict' || kind === 'connection';
        // Nothing was sent if the table could not be opened. A permanent error keeps its outcome, or it would count as an outage.
        mayBeDone ||= table !== undefined && (transient ? (knownOutcome ?? outcome) : outcome) === 'unknown';
        // A wrapper that spreads the request loses `signal`, which is a getter.
        const isUnwanted = kind === 'connection' && request?.signal?.aborted === true;

        if (!transient || isUnwanted || systemClock.mono() >= deadline) {
          const wasDropped = kind === 'unprepared' && table !== undefined;
          throw new LockBackendError(wasDropped ? describeDroppedTable(unwrapDriverError(cause).message) : message, {
            outcome: mayBeDone ? 'unknown' : 'not-applied',
            unprepared: kind === 'unprepared',
            ...{ transient, key, backend: this.#dialect.name, cause },
          });
        }

        // The pause ends at the deadline. If the last attempt came later, the core's own timeout would replace the
        // error that names the cause.
        await backOff(attempt, kind, deadline - systemClock.mono());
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
      await Promise.all([
        this.#lockPurge.finish((after) => table.purge(after)),
        this.#markPurge.finish((after) => table.marks.purge(after)),
      ]);
    }

    await table.close();
  }

  get #retryTimeoutMs(): number {
    return Math.round(TIMEOUT_SHARES.sqlRetries * this.timeoutMs);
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
    const table = await this.#openInTime();
    if (generation !== this.#generation) return table;
    this.#table = table;
    this.#lockPurge.start();
    this.#markPurge.start();
    return table;
  }

  /**
   * A driver can hang while it connects. A table that opens after the timeout is closed, and the next call opens
   * another.
   */
  #openInTime(): Promise<LockTable> {
    const opening = this.#dialect.open(this.timeoutMs);

    const onTimeout = (): never => {
      opening.then((late) => late.close()).catch(() => undefined);
      const message = `Connecting to the lock database timed out after ${String(this.#retryTimeoutMs)} ms. Check that the database is reachable. If it is only slow, increase \`operationTimeout\`.`;
      throw new LockBackendError(message, { outcome: 'not-applied', transient: true, backend: this.#dialect.name });
    };

    return withTimeout(opening, this.#retryTimeoutMs, { onTimeout });
  }
}

/**
 * Marks the outcome as unknown. The last statement was not applied, but an earlier one may have left a grant or a queue
 * entry, which the core must still abandon.
 */
function withUnknownOutcome(error: Error): Error {
  if (!(error instanceof LockBackendError) || error.outcome === 'unknown') return error;
  const { message, transient, unprepared, key, backend, cause } = error;
  return new LockBackendError(message, { outcome: 'unknown', transient, unprepared, key, backend, cause });
}
