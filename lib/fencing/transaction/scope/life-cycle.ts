/*
 * The states of a unit of work, which is one attempt of a fenced transaction. docs/internals/architecture.md draws them.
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
