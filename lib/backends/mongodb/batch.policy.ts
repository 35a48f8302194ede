/*
 *     // The backend is MongoDB, and there are thousands of orders.
 *     await Promise.all(orders.map(({ id }) => locks.using(`order:${id}`, () => ship(id))));
 *
 * Each key has a record, which the backend changes with a compare-and-swap, or "swap". Under such a load, it sends the
 * reads and swaps of many records in one command, a batch (see `command.batcher.ts`). But one record can then delay all
 * the others: the server may block on it, or its swap may conflict with the write of another process.
 *
 * `UpdateSender` reports what happens to its requests, and this policy decides which lock records must be sent alone:
 *
 * | what has happened                           | what is sent alone | for how long                          |
 * | ------------------------------------------- | ------------------ | ------------------------------------- |
 * | a swap of an existing record had a conflict | that record        | 2 s                                   |
 * | a batch gave no result for a record         | that record        | 60 s, or until its swap is applied    |
 * | a batch with a renewal has no reply yet     | the renewed record | until the batch ends or times out     |
 * | the server refused a batch                  | every record       | 60 s                                  |
 *
 * The second and third rules have a limit, because many single requests would make an overload worse (see `OVERLOAD`).
 * Beyond that limit, the second rule applies only to a record that gets no result twice within 10 s.
 */

import type { SwapRequest } from '../compare-and-swap/adapter.js';
import { systemClock } from '../../core/time/clock.js';
import { ExpiringMap } from '../../core/time/expiring-map.js';

/**
 * How long a conflict is remembered. A default lease is first renewed later than this, so a conflict during the
 * acquisition does not keep that renewal out of a batch.
 */
const CONTENDED_MS = 2_000;
/** After this time, batches are tried again for a record that got no result, or on a server that refused one. */
const RETRY_AFTER_MS = 60_000;
/**
 * One blocked record affects at most one full batch, which has 200 records. If more are affected within this time, the
 * server is probably overloaded, and the further records stay in the batches.
 */
const OVERLOAD = { records: 200, withinMs: 10_000 };

/** Decides which records may share a command, so that one does not delay the others. */
export class BatchPolicy {
  /** The records whose swap has recently had a conflict. */
  readonly #contended = new ExpiringMap<true>();
  /** The records that got no result from a batch. Any of them may have blocked it. */
  readonly #possibleBlockers = new ExpiringMap<true>();
  /** The records that got no result during an overload, and stay in the batches until that happens again. */
  readonly #missedInOverload = new ExpiringMap<true>();
  /** The records whose renewal is in a batch that has no reply yet. */
  readonly #renewing = new ExpiringMap<true>();
  readonly #missingResultBudget = new OverloadBudget();
  readonly #renewalRetryBudget = new OverloadBudget();
  #refusedUntil = -Infinity;
  #conflictsUntil = -Infinity;

  /** Whether a swap of any lock record has recently had a conflict. */
  get expectsConflicts(): boolean {
    return systemClock.mono() < this.#conflictsUntil;
  }

  /** Whether the next request for this record may be part of a batch. Ask once per request, because a retry counts towards the limit. */
  allows(id: string): boolean {
    // Only lock records are batched. If another write follows the batch, they still show whether the swap was applied.
    // Other records, such as marks, do not.
    if (!isLock(id)) return false;
    if (this.#contended.has(id) || this.#possibleBlockers.has(id)) return false;
    if (this.#renewing.has(id) && this.#renewalRetryBudget.tryTake()) return false;
    return systemClock.mono() >= this.#refusedUntil;
  }

  /**
   * The renewal of a short lease is retried before the server ends a blocked batch. The retry is sent alone, or it could
   * share a second batch with the blocked record.
   *
   * @param timeLimitMs when the server ends a blocked batch. No reply by then means an outage, in which the retries need
   * batches again
   */
  noteRenewalsSent(ids: readonly string[], timeLimitMs: number): void {
    const until = systemClock.mono() + timeLimitMs;
    for (const id of ids) this.#renewing.set(id, true, until);
  }

  noteRenewalsEnded(ids: readonly string[]): void {
    for (const id of ids) this.#renewing.take(id);
  }

  /** One conflict costs a whole batch a second round trip, so a record that another process uses is sent alone. */
  noteConflict({ id, expectedVersion }: SwapRequest): void {
    if (!isLock(id)) return;
    this.#conflictsUntil = systemClock.mono() + CONTENDED_MS;
    // A swap that expected no record does not prove contention: the record may just not have been in this process's cache.
    if (expectedVersion !== undefined) this.#contended.set(id, true, this.#conflictsUntil);
  }

  /** A batch had no result for the record. It may be the record that blocked the batch, or made it fail. */
  noteMissingResult(id: string): void {
    const now = systemClock.mono();
    const isOverloaded = !this.#missingResultBudget.tryTake();
    if (isOverloaded && !this.#missedInOverload.has(id)) this.#missedInOverload.set(id, true, now + OVERLOAD.withinMs);
    else this.#possibleBlockers.set(id, true, now + RETRY_AFTER_MS);
  }

  noteAppliedSwap(id: string): void {
    this.#possibleBlockers.take(id);
  }

  /** A batch has failed with an error that is not transient. */
  noteRefusal(): void {
    this.#refusedUntil = systemClock.mono() + RETRY_AFTER_MS;
  }
}

/** Counts the records that one rule takes out of the batches. `tryTake()` fails beyond the limit of {@link OVERLOAD}. */
class OverloadBudget {
  #taken = 0;
  #resetsAt = -Infinity;

  tryTake(): boolean {
    const now = systemClock.mono();

    if (now >= this.#resetsAt) {
      this.#taken = 0;
      this.#resetsAt = now + OVERLOAD.withinMs;
    }

    return ++this.#taken <= OVERLOAD.records;
  }
}

function isLock(id: string): boolean {
  return id.startsWith('lock:');
}
