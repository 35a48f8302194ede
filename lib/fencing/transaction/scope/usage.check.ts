import { ContextSlot } from '../../../core/async-context/context-slot.js';
import { warn } from '../../../core/warnings/warn.js';

const CALLS_BEFORE_WARNING = 10;

const usedTransactions = new WeakSet<object>();
const isOwnStatement = new ContextSlot<true>();

/** Records that the application has asked for the transaction, or has sent a statement in it. */
export function markUsed(tx: unknown): void {
  if (!isOwnStatement.getStore()) usedTransactions.add(Object(tx) as object);
}

/** Sends a statement of this library while the application's callback is running, without counting it as a use. */
export function runWithoutUse<T>(send: () => T): T {
  return isOwnStatement.run(true, send);
}

/** Warns about a method that never uses its transaction, because its queries then run on the application's client. */
export class UsageCheck {
  /** By method. One use, or the warning, ends the check. */
  readonly #unusedCalls = new Map<string, number | 'done'>();

  async run<T>(method: string, tx: unknown, work: () => Promise<T>): Promise<T> {
    let hasSucceeded = false;
    try {
      const result = await work();
      hasSucceeded = true;
      return result;
    } finally {
      if (usedTransactions.has(tx as object)) this.#unusedCalls.set(method, 'done');
      else if (hasSucceeded) this.#countUnused(method);
    }
  }

  #countUnused(method: string): void {
    const earlier = this.#unusedCalls.get(method) ?? 0;
    if (earlier === 'done') return;
    const isLast = earlier + 1 === CALLS_BEFORE_WARNING;
    this.#unusedCalls.set(method, isLast ? 'done' : earlier + 1);
    if (!isLast) return;
    warn(
      'fencing-unused-transaction',
      `${method} has succeeded ${CALLS_BEFORE_WARNING} times without using its fenced transaction. This is unsafe: queries on the ` +
        'injected client are neither fenced nor rolled back. Run them on currentTransaction(client). If the method has only ' +
        'returned early, call currentTransaction(client) at its start.',
    );
  }
}
