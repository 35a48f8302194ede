/*
 * The states of a unit of work, which is one attempt of a fenced transaction. docs/internals/architecture.md draws
 * them. A "part" is a joined method, a nested transaction or an ORM call such as `save()` (see parts.ts).
 *
 * COMMIT and ROLLBACK wait for the joined methods, and for TypeORM's `save()`, `remove()`, `softRemove()` and
 * `recover()`. Queued methods do not start after a failure, and a joined method that ROLLBACK has waited for throws
 * `LockUsageError`. If the wait takes a lease length, the transaction rolls back, and the queries of the late method
 * are refused.
 *
 * A leftover task is code that the callback has started but not awaited. It may call a locked method during that wait.
 * Unless another method has joined the transaction, that method does not join: it takes its own lock, and begins its
 * own transaction after the first has ended. The outer lock is still held then, so its `maxHold` and `checkOrder`
 * apply. If a subscriber of the running `save()` calls a method on the same key, each waits for the other until the
 * timeout.
 *
 * After the transaction has failed, `strict` refuses a leftover task's writes on the client, and its calls of a method that
 * would have joined. One lease length after the rollback, both only cause a warning, because the task may be a polling loop
 * that lives on. The outer method may always retry itself. The callback of a timer is no leftover task (see late-timers.ts).
 */

export type UnitState =
  /** The transaction's callback is running. */
  | 'open'
  /** The callback has ended, and the transaction waits for parts that are still running. */
  | 'draining'
  /** The transaction waits for no more parts, and COMMIT or ROLLBACK follows. */
  | 'ending'
  | 'committed'
  /** This includes a COMMIT whose outcome is unknown. */
  | 'rolled back';

/**
 * Whether a transaction has failed. A failure is `recent` if the transaction is certain to roll back, or has done so
 * within the last lease length. After that, it is `old`.
 */
export type FailureAge = 'none' | 'recent' | 'old';

export class LifeCycle {
  #state: UnitState = 'open';
  #settledAt = 0;
  #onRolledBack: (() => void) | undefined;
  readonly #settlementWaiters: (() => void)[] = [];

  get state(): UnitState {
    return this.#state;
  }

  get acceptsParts(): boolean {
    return this.#state === 'open' || this.#state === 'draining';
  }

  get isSettled(): boolean {
    return this.#state === 'committed' || this.#state === 'rolled back';
  }

  /** Meaningful only once it is settled. */
  get msSinceSettled(): number {
    return performance.now() - this.#settledAt;
  }

  startDraining(): void {
    this.#state = 'draining';
  }

  startEnding(): void {
    this.#state = 'ending';
  }

  settle(hasCommitted: boolean): void {
    this.#state = hasCommitted ? 'committed' : 'rolled back';
    if (!hasCommitted) this.#onRolledBack?.();
    this.#onRolledBack = undefined;
    this.#settledAt = performance.now();
    for (const resolve of this.#settlementWaiters.splice(0)) resolve();
  }

  /** Sets the one listener that a rollback calls, in place of an earlier one. */
  onRolledBack(listener: () => void): void {
    this.#onRolledBack = listener;
  }

  async waitUntilSettled(): Promise<void> {
    if (!this.isSettled) await new Promise<void>((resolve) => this.#settlementWaiters.push(resolve));
  }
}
