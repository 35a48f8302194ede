import { systemClock } from '../../../core/util/clock.js';
import { exponentialDelay } from '../../../core/util/retry.js';
import type { Priority, ConnectionScheduler } from './connection-scheduler.js';

/** A larger batch saves little more, and keeps its rows locked for longer. */
const LARGEST_BATCH = 64;
/** Keys can join a batch for this long. They share its time-out, so a late key would have too little time. */
const OPEN_MS = 100;
/** After a batch has failed, keys are sent alone for a while. This pause doubles until a batch succeeds. */
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 10_000;

/** The values of one key in a statement. */
export type BatchValues = readonly [key: string, ...others: (string | number)[]];

/** A statement for many keys. */
export interface BatchStatement<Result> {
  /** @returns the results by key */
  run(batch: readonly BatchValues[]): Promise<ReadonlyMap<string, Result>>;
  /** Whether this error proves that the statement did nothing. */
  isRolledBack(error: unknown): boolean;
}

interface Batch<Result> {
  readonly openUntil: number;
  readonly byKey: Map<string, BatchValues>;
  readonly done: Promise<ReadonlyMap<string, Result>>;
}

/** Keys that have to wait for a connection share one statement, and so one write to the disk. No key waits for a batch to fill. */
export class Batcher<Result> {
  /** This batch waits for a connection, so more keys can join it. */
  #open: Batch<Result> | undefined;
  #pausedUntil = -Infinity;
  #failures = 0;

  constructor(
    private readonly lanes: ConnectionScheduler,
    private readonly lane: Priority,
    private readonly statement: BatchStatement<Result>,
  ) {}

  /** Whether a statement for one key would have to wait behind others. Only then may {@link add} be called. */
  get shouldBatch(): boolean {
    return this.lanes.hasBacklog(this.lane) && systemClock.mono() >= this.#pausedUntil;
  }

  /** @returns `undefined` if nothing was done for this key: it needs a statement of its own */
  async add(...values: BatchValues): Promise<Result | undefined> {
    const [key] = values;
    if (!this.#open || systemClock.mono() > this.#open.openUntil) this.#open = this.#begin();
    const { byKey, done } = this.#open;
    // A statement can change a row only once.
    if (byKey.has(key)) return undefined;
    byKey.set(key, values);
    if (byKey.size === LARGEST_BATCH) this.#open = undefined;
    return (await done).get(key);
  }

  #begin(): Batch<Result> {
    const byKey = new Map<string, BatchValues>();
    const done = this.lanes.run(this.lane, () => {
      if (this.#open?.byKey === byKey) this.#open = undefined;
      // All processes insert new keys in the same order, so they do not deadlock.
      return this.#send([...byKey.values()].sort(([a], [b]) => (a < b ? -1 : 1)));
    });
    return { byKey, done, openUntil: systemClock.mono() + OPEN_MS };
  }

  async #send(batch: readonly BatchValues[]): Promise<ReadonlyMap<string, Result>> {
    try {
      const results = await this.statement.run(batch);
      this.#failures = 0;
      return results;
    } catch (error) {
      this.#pausedUntil = systemClock.mono() + exponentialDelay(this.#failures++, FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
      if (!this.statement.isRolledBack(error)) throw error;
      // One key may be the cause. Each key is sent alone now, and gets its own result or error.
      return new Map();
    }
  }
}
