import type { SwapRequest } from '../compare-and-swap/adapter.js';
import { systemClock } from '../../core/time/clock.js';
import { ExpiringMap } from '../../core/time/expiring-map.js';

/** This is shorter than the time to a default lease's first renewal, so one conflict does not keep that out of a batch. */
const CONTENDED_MS = 2_000;
/** After this time, a suspect record or a server that refused a batch gets another try. */
const RETRY_AFTER_MS = 60_000;
/**
 * If more records than a full batch get no result within this time, the server is probably overloaded. Single requests
 * would make that worse, so the further records become suspects only if they get no result again.
 */
const OVERLOAD = { records: 200, withinMs: 10_000 };

/** Limits how many records leave the batches, as {@link OVERLOAD} says. */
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

/** Decides which records may share a command, so that one does not delay the others. */
export class BatchPolicy {
  readonly #contended = new ExpiringMap<true>();
  readonly #suspects = new ExpiringMap<true>();
  readonly #missed = new ExpiringMap<true>();
  readonly #renewing = new ExpiringMap<true>();
  readonly #misses = new OverloadBudget();
  readonly #loneRetries = new OverloadBudget();
  #refusedUntil = -Infinity;
  #conflictsUntil = -Infinity;

  /** Whether a swap of any lock record has recently had a conflict. */
  get expectsConflicts(): boolean {
    return systemClock.mono() < this.#conflictsUntil;
  }

  allows(id: string): boolean {
    // If another write follows a batch, a lock record still shows whether the swap was applied, but a mark does not.
    if (!isLock(id)) return false;
    if (this.#contended.has(id) || this.#suspects.has(id)) return false;
    if (this.#renewing.has(id) && this.#loneRetries.tryTake()) return false;
    return systemClock.mono() >= this.#refusedUntil;
  }

  /**
   * A short lease is retried before the server ends a blocked batch, and must not share a second one with the blocked
   * record. Silence beyond that time limit is an outage, in which the retries need batches.
   */
  noteRenewalsSent(ids: readonly string[], timeLimitMs: number): void {
    const until = systemClock.mono() + timeLimitMs;
    for (const id of ids) this.#renewing.set(id, true, until);
  }

  noteRenewalsEnded(ids: readonly string[]): void {
    for (const id of ids) this.#renewing.take(id);
  }

  /** One conflict costs a whole batch a second round trip, so a record that another process uses stays out. */
  noteConflict({ id, expectedVersion }: SwapRequest): void {
    if (!isLock(id)) return;
    this.#conflictsUntil = systemClock.mono() + CONTENDED_MS;
    // A swap that expects no record may only have missed the cache.
    if (expectedVersion !== undefined) this.#contended.set(id, true, this.#conflictsUntil);
  }

  /** A batch had no result for the record. It may be the one that blocked or failed the batch. */
  noteMissingResult(id: string): void {
    const now = systemClock.mono();
    const isOverloaded = !this.#misses.tryTake();
    if (isOverloaded && !this.#missed.has(id)) this.#missed.set(id, true, now + OVERLOAD.withinMs);
    else this.#suspects.set(id, true, now + RETRY_AFTER_MS);
  }

  noteAppliedSwap(id: string): void {
    this.#suspects.take(id);
  }

  noteRefusal(): void {
    this.#refusedUntil = systemClock.mono() + RETRY_AFTER_MS;
  }
}

function isLock(id: string): boolean {
  return id.startsWith('lock:');
}
