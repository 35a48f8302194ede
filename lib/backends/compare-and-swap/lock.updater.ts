import { type ClockTimer, systemClock } from '../../core/time/clock.js';
import { YoungMap } from '../../core/util/young-map.js';
import { TIMEOUT_SHARES } from '../../core/contract/timeout-shares.js';
import type { CompareAndSwapSettings } from './compare-and-swap.options.js';
import {
  formatLockRecord,
  getCapacity,
  type Holder,
  type LockRecord,
  parseLockRecord,
  type Waiter,
} from './lock.record.js';
import { LockState } from './lock.state.js';
import {
  type Contention,
  type Plan,
  type Planner,
  type RecordStore,
  ROUND_TRIPS_PER_UPDATE,
  type Snapshot,
  type Updated,
} from './record.store.js';

/** An operation on a lock record. It may be run several times, and only the last result counts. */
export type Operation<T> = (state: LockState, contention: Contention) => T;

interface PendingOperation {
  readonly run: Operation<unknown>;
  readonly isPoll: boolean;
  resolve(result: Updated<unknown>): void;
  reject(error: unknown): void;
}

/** The operations on one key that have not been sent yet. */
interface Backlog {
  operations: PendingOperation[];
  sentBatches: number;
  stallTimer?: ClockTimer | undefined;
}

/**
 * How long operations wait for the previous batch: this many ms or round trips, whichever is longer. A request that hangs
 * must not hold up a renewal. But on a slow store, batches that overlap would keep conflicting with each other.
 */
const MAX_STALL = { ms: 250, roundTrips: ROUND_TRIPS_PER_UPDATE };
/**
 * On a slow store, a queue entry lasts this many round trips, so that its refresh survives a few conflicts. A pause of
 * this process can inflate the measured round trip, so the time is limited to `maxTimeouts` × `operationTimeout`.
 */
const SLOW_WAITER_TTL = { roundTrips: 12, maxTimeouts: TIMEOUT_SHARES.compareAndSwapWaiterTtl };
/** Waiters count as a crowd if one write for each of them takes this long. In a shorter queue, yielding costs more. */
const CROWD_MS = 500;

/**
 * Runs this process's operations on a key (acquire, renew, release and so on) in batches. It applies all operations of
 * a batch to the key's record, and writes the result with one compare-and-swap. The operations then do not conflict
 * with each other, and a release and the next request for the key share a round trip. Safety does not depend on the
 * batching.
 *
 * A call may follow another operation on its key, and each of the two can time out on a write and then on a read. After a
 * write has timed out, a renewal can also wait for the operation ahead of it.
 */
export class LockUpdater {
  readonly #backlogs = new YoungMap<string, Backlog>();
  readonly #capacity: number;

  constructor(
    private readonly store: RecordStore,
    private readonly settings: CompareAndSwapSettings,
  ) {
    this.#capacity = getCapacity(settings.maxTextLength);
  }

  /** @param isPoll whether a result that needs no write may come from the adapter's `peek`, which can be stale */
  run<T>(key: string, run: Operation<T>, isPoll = false): Promise<Updated<T>> {
    return new Promise((resolve, reject) => {
      const operation: PendingOperation = { run, isPoll, resolve: (result) => resolve(result as Updated<T>), reject };
      const existing = this.#backlogs.get(key);

      if (existing) {
        existing.operations.push(operation);
        if (existing.sentBatches === 0) return;
        const stallMs = Math.max(MAX_STALL.ms, MAX_STALL.roundTrips * this.store.roundTripMs);
        existing.stallTimer ??= systemClock.setTimer(() => void this.#sendBatch(key, existing), stallMs, true);
      } else {
        const backlog: Backlog = { operations: [operation], sentBatches: 0 };
        this.#backlogs.set(key, backlog);
        queueMicrotask(() => void this.#sendBatch(key, backlog));
      }
    });
  }

  async #sendBatch(key: string, backlog: Backlog): Promise<void> {
    const batch = backlog.operations;
    backlog.operations = [];
    backlog.stallTimer?.cancel();
    backlog.stallTimer = undefined;
    const batchNumber = ++backlog.sentBatches;

    try {
      const planner: Planner<unknown[]> = (snapshot, contention) => this.#plan(snapshot, contention, batch);
      const hasOnlyPolls = batch.every(({ isPoll }) => isPoll);
      const updated = await this.store.update('lock', key, planner, hasOnlyPolls);
      for (const [i, operation] of batch.entries()) operation.resolve({ ...updated, value: updated.value[i] });
    } catch (error) {
      for (const operation of batch) operation.reject(error);
    }

    // If this batch stalled and was overtaken, the latest batch takes care of the backlog.
    if (batchNumber !== backlog.sentBatches) return;
    if (backlog.operations.length > 0) void this.#sendBatch(key, backlog);
    else this.#backlogs.delete(key);
  }

  #plan(snapshot: Snapshot, contention: Contention, batch: readonly PendingOperation[]): Plan<unknown[]> | undefined {
    const { record: stored, now, earliestNow, isRead } = snapshot;
    const record: LockRecord = stored
      ? parseLockRecord(stored.text, stored.writtenAt, stored.isEstimated)
      : { lastToken: 0, holders: [], waiters: [], released: [] };

    if (getEntries(record).some(({ expiry }) => expiry.at <= now)) {
      // An estimate of the clock must never end a lease.
      if (!isRead) return undefined;
      record.holders = record.holders.filter(({ expiry }) => expiry.at > now);
      record.waiters = record.waiters.filter(({ expiry }) => expiry.at > now);
    }

    const minWaiterTtlMs = Math.min(
      SLOW_WAITER_TTL.roundTrips * this.store.roundTripMs,
      SLOW_WAITER_TTL.maxTimeouts * this.settings.operationTimeoutMs,
    );
    const crowdSize = CROWD_MS / this.store.roundTripMs;
    const state = new LockState(record, now, Math.floor(earliestNow * 1000), this.#capacity, minWaiterTtlMs, crowdSize);
    const value = batch.map(({ run }) => run(state, contention));
    if (!state.isChanged) return { value };
    const entries = getEntries(record);
    // These entries expire relative to the timestamp of the last write, which is only estimated. The next write
    // replaces that timestamp, so the real one must be read first.
    if (entries.some(({ expiry }) => expiry.isEstimated)) return undefined;
    // The record outlives its entries, and stays until the clock is far past its last token.
    const neededUntil = Math.max(now, record.lastToken / 1000, ...entries.map(({ expiry }) => expiry.at));
    const ttlMs = neededUntil - earliestNow + this.settings.idleTtlMs;
    const { yieldsTo, canWait, servesHolder, lateWriteListeners } = state;
    // Each successful renewal adds one listener, so this is true if the batch contains nothing else.
    const isRenewal = lateWriteListeners.length === batch.length;
    return {
      value,
      write: { text: formatLockRecord(record), ttlMs, yieldsTo, canWait, servesHolder, isRenewal, lateWriteListeners },
    };
  }
}

function getEntries({ holders, waiters }: LockRecord): (Holder | Waiter)[] {
  return [...holders, ...waiters];
}
