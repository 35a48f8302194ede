import { systemClock } from '../../../core/time/clock.js';
import type { MysqlPool, MysqlQuery, PinnedConnection } from './mysql.pool.js';
import { MysqlRunner } from './mysql.runner.js';
import { BLOCK_MS, type SessionLockStatements, toSessionLockName } from './session-lock.statements.js';

/**
 * A connection of the pool that is set aside for the session lock of one queue entry. It runs one statement at a time.
 * A session lock (GET_LOCK) only serves to wake the next waiter: see `session-locks.ts`.
 */
export class LockSession {
  /** Runs statements on this connection. Use it only while {@link isIdle}. */
  readonly runner = new MysqlRunner((_priority, query) => this.#execute(query));
  readonly #pinned: PinnedConnection = {};
  #running: Promise<unknown> | undefined;
  #waiting: Promise<boolean> | undefined;
  /** The entry whose session lock was last found free. Another wait for it would return at once. */
  #unlockedEntry: string | undefined;

  /** @param onEnded called once the connection is back in the pool, or destroyed */
  constructor(
    private readonly pool: MysqlPool,
    private readonly sql: SessionLockStatements,
    private readonly onEnded: () => void,
  ) {}

  /** Whether a statement would be sent at once, on a connection that can be trusted. */
  get isIdle(): boolean {
    return this.#running === undefined && this.pool.isUsable(this.#pinned);
  }

  /**
   * Waits up to `BLOCK_MS` for the session lock of another entry, and resolves to whether the waiter should check the row
   * now. It never rejects.
   *
   * @returns `undefined` if the waiter has to poll
   */
  waitForUnlock(entry: string): Promise<boolean> | undefined {
    // The core interrupts a wait from time to time, but the blocked statement keeps running. When the wait continues,
    // it gets the promise of that statement.
    if (this.isIdle && entry !== this.#unlockedEntry) this.#waiting = this.#block(entry);
    return this.#waiting;
  }

  /** Returns the connection to the pool after its current statement. It is destroyed if a lock might remain on it. */
  async end(mayHaveLock: boolean): Promise<void> {
    if (this.#running) await Promise.allSettled([this.#running]);
    const isClean = this.pool.isUsable(this.#pinned) && (!mayHaveLock || (await this.#unlock()));
    this.pool.unpin(this.#pinned, isClean);
    this.onEnded();
  }

  async #block(entry: string): Promise<boolean> {
    const { waitForUnlock } = this.sql;
    const startedAt = systemClock.mono();
    const values = waitForUnlock.bind({ lockName: toSessionLockName(entry) });
    const isFree = await this.#execute({ text: waitForUnlock.text, values }, BLOCK_MS).then(
      ({ result }) => (result as unknown[][]).some((row) => Number(waitForUnlock.read(row).isFree) === 1),
      // A timeout or a cycle of waiters can be an error. If the server is unavailable, the next poll reports that.
      () => false,
    );
    this.#waiting = undefined;
    // A wait that ends early for any other reason is not repeated either, or it could become a busy loop.
    const hasTimedOut = !isFree && systemClock.mono() - startedAt >= 0.9 * BLOCK_MS;
    if (!hasTimedOut) this.#unlockedEntry = entry;
    return !hasTimedOut;
  }

  async #unlock(): Promise<boolean> {
    const [{ status }] = await Promise.allSettled([this.#execute({ text: this.sql.unlock.text })]);
    return status === 'fulfilled';
  }

  #execute(query: MysqlQuery, blockMs = 0): ReturnType<MysqlPool['execute']> {
    const running = this.pool.execute(query, this.#pinned, blockMs).finally(() => (this.#running = undefined));
    this.#running = running;
    return running;
  }
}
