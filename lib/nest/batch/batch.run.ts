/*
 * What the holder of the lock does for a method with `batch`.
 *
 * It takes matching waiters along once its transaction has begun, and runs the method with the items of all. After a
 * certain rollback, it returns the second half of the calls to the queue and runs again, until the run commits or only
 * its own call is left. After their second deadlock, it returns all the other calls, which then run singly. After any other
 * failure nothing repeats, because the items may be stored.
 */

import { isDeepStrictEqual } from 'node:util';
import { LockUsageError, StaleTokenError } from '../../core/contract/errors.js';
import type { InternalLease } from '../../core/lease/internal-lease.js';
import { UnitOfWork } from '../../fencing/transaction/scope/unit-of-work.js';
import { warnAfterCommit } from '../../fencing/transaction/transaction.errors.js';
import type { TransactionalCall } from '../invocation/transactional.call.js';
import type { LockedMethod } from '../metadata/method.description.js';
import { readProperties } from './batch.items.js';
import { WaitingCall } from './batch.queue.js';
import { isDeadlock } from './is-deadlock.js';

/** The halves of a run tend to deadlock too, and PostgreSQL takes a second to find each deadlock. */
const MAX_DEADLOCKS = 2;

export class BatchRun {
  /** The calls that the holder has taken along. */
  others: WaitingCall[] | undefined;
  /** The latest transaction. It has a unit once the method has begun. */
  #attempt: { unit?: UnitOfWork | undefined; before?: unknown[]; result?: 'valid' | 'invalid' } = {};

  constructor(
    private readonly locked: LockedMethod,
    private readonly holder: WaitingCall,
    readonly transaction: TransactionalCall,
    private readonly invoke: (items: readonly unknown[]) => unknown,
  ) {}

  /** Runs under the lock, and returns the holder's own results. */
  async execute(lease: InternalLease): Promise<unknown> {
    this.#attempt = {};
    try {
      await this.transaction.begin(() => this.#callMethod(lease))(lease);
    } catch (error) {
      if (this.#attempt.unit?.state !== 'committed') return await this.#repeat(lease, error);
      warnAfterCommit(error);
    }
    return this.holder.results;
  }

  /** While the runs of other keys still deadlock, the server may abort a single call that only waits between them. */
  get #mayRepeatAlone(): boolean {
    return this.holder.deadlocks > 0 && this.holder.deadlocks <= MAX_DEADLOCKS;
  }

  async #repeat(lease: InternalLease, error: unknown): Promise<unknown> {
    const { unit, result, before } = this.#attempt;
    if (!this.others || !unit || result === 'invalid' || error instanceof StaleTokenError) throw error;
    if (this.others.length === 0 && !(this.#mayRepeatAlone && isDeadlock(error))) throw error;
    const answers = await Promise.allSettled(this.holder.rollbackChecks.splice(0).map(async (check) => await check()));
    // Fake locks add no check.
    const isCertain = answers.length > 0 && answers.every((answer) => answer.status === 'fulfilled' && answer.value);
    // The error may concern only one of the calls, so that of a lost lease takes precedence.
    if (isCertain || result === undefined) lease.assertHeld();
    if (!isCertain) throw error;
    if (!isDeepStrictEqual(before, readProperties(this.#listItems()))) {
      const message = `The items of ${this.locked.name} have changed, as they do in save() and insert(), so its failed run cannot repeat. Pass plain data, and change only copies.`;
      throw new LockUsageError(message, { cause: error });
    }
    if (isDeadlock(error)) for (const call of [this.holder, ...this.others]) call.countDeadlock();
    if (this.holder.deadlocks >= MAX_DEADLOCKS) WaitingCall.resumeSingly(this.others.splice(0));
    else WaitingCall.resume(this.others.splice(this.others.length >> 1));
    return await this.execute(lease);
  }

  async #callMethod(lease: InternalLease): Promise<void> {
    const { name, rule } = this.locked;
    // Not before BEGIN, so that the calls that arrive during it, such as those of the last run's callers, need not wait.
    this.others ??= lease.isSafe ? this.holder.takeAlong(rule.batch as number) : [];
    const items = Object.freeze(this.#listItems());
    lease.observedCall?.onBatchStarted(items.length);
    const mayRepeat = this.others.length > 0 || this.#mayRepeatAlone;
    this.#attempt = { unit: UnitOfWork.current(), before: mayRepeat ? readProperties(items) : [] };
    const results = await this.invoke(items);
    if (!Array.isArray(results) || results.length !== items.length) {
      this.#attempt.result = 'invalid';
      const actual = Array.isArray(results) ? `an array of ${results.length}` : 'no array';
      throw new LockUsageError(
        `${name} returned ${actual} for a list of ${items.length}, so its transaction was rolled back. With \`batch\`, return one result per item, in the same order.`,
      );
    }
    this.#attempt.result = 'valid';
    let end = 0;
    for (const call of [this.holder, ...this.others]) call.results = results.slice(end, (end += call.items.length));
  }

  #listItems(): unknown[] {
    return [this.holder, ...(this.others ?? [])].flatMap(({ items }) => items);
  }
}
