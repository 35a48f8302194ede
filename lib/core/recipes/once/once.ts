/*
 * `once()` runs a callback to completion once per key, across all processes. It reads the job record, and returns
 * without locking if the run is recorded as done. Otherwise it acquires the lock, reads the record again, records the
 * start, runs the callback, and records the completion before it releases the lock.
 *
 * - Only a callback that returns counts as done. If it throws or its process dies, the next caller runs it, with no
 *   limit on attempts. The next caller also runs it if a shutdown has aborted a signal that the callback has read.
 * - Both writes are compare-and-set. If the lease was lost and another attempt has started, the completion is not
 *   recorded, and the caller gets a LockLostError.
 * - A key with an upper-case ID has a second lock and a second record. See `once-keys.ts`.
 */

import { randomUUID } from 'node:crypto';
import type { LockerContext } from '../../lease/context.js';
import type { RecipeCalls } from '../../call/recipe-calls.js';
import { LockTimeoutError, LockUsageError } from '../../contract/errors.js';
import { toStoreKey } from '../../contract/key.js';
import type { Settings } from '../../contract/options.js';
import type { HeldLease } from '../../lease/held-lease.js';
import type { Lease } from '../../lease/lease.js';
import { runCallback } from '../jobs/runs/job-callback.js';
import type { JobRecord, SettledRecord } from '../jobs/records/job-record.js';
import { type JobRecordSnapshot, JobRecordRepository } from '../jobs/records/job-record.repository.js';
import { recordEndWithoutStart } from '../jobs/runs/lost-start.js';
import type { OnceKeys } from './once-keys.js';
import { createLostError, executeRun, type RecordedRun, releaseUnlessStarted } from '../jobs/runs/recorded-run.js';

/** The time to live of the record of an unfinished run, so that abandoned keys do not accumulate. */
const UNFINISHED_RECORD_TTL_MS = 30 * 24 * 60 * 60 * 1000;
/**
 * How long a call keeps the lock of the lower-case ("main") key while it waits for the lock of the caller's ("given")
 * spelling. The holder of the given key may need the main key, and must get it well within the default `wait`.
 */
const GIVEN_KEY_WAIT_MS = 5_000;

type Task<T> = (lease: Lease) => T | Promise<T>;
type RecordedStart = Pick<RecordedRun, 'since' | 'text'>;
/** `undefined` if the callback has not started, so that the call must read the records again. */
type Attempt<T> = { readonly value: T } | undefined;

/** One call of `once()`. */
export class Once {
  readonly #records: JobRecordRepository;
  readonly #otherRecords: readonly JobRecordRepository[];

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    private readonly calls: RecipeCalls,
    private readonly keys: OnceKeys,
    private readonly settings: Settings,
    /** How long the completed run is remembered. `undefined` means forever. */
    private readonly keepMs: number | undefined,
  ) {
    this.#records = this.#openRecords(keys.main);
    this.#otherRecords = keys.others.map((key) => this.#openRecords(key));
  }

  /** @returns the result of `work`, or `undefined` if it had already been done */
  async run<T>(work: Task<T>): Promise<T | undefined> {
    const { main, given } = this.keys;

    while (await this.#readUnlessDone()) {
      const lease = await this.#acquire(main, this.settings);
      const attempt = await (given === undefined ? this.#attempt(lease, work) : this.#attemptAs(given, lease, work));
      if (attempt) return attempt.value;
    }

    return undefined;
  }

  /** Runs `work` under the main lease, and releases that. */
  async #attempt<T>(lease: HeldLease, work: Task<T>): Promise<Attempt<T>> {
    const start = await releaseUnlessStarted(lease, async () =>
      recordStart(this.#records, lease, await this.#readUnlessDone()),
    );
    if (!start) return undefined;

    const run: RecordedRun = {
      ...start,
      kind: 'once',
      getSettledRecord: (ended, outcome) => toSettledRecord(start.since, ended, outcome),
      keepMs: this.keepMs,
      callback: () => runCallback(this.locker, lease, work),
    };
    const { end, failure, value } = await executeRun(
      { records: this.#records, label: this.settings.label },
      lease,
      run,
    );
    // The lease expired before the callback could start.
    if (end === 'interrupted') return undefined;
    if (failure) throw failure.error;
    if (end === 'unfinished') throw createLostError(lease);
    return { value: value as T };
  }

  /** Like {@link #attempt}, but also locks and records the task under the caller's spelling. */
  async #attemptAs<T>(givenKey: string, lease: HeldLease, work: Task<T>): Promise<Attempt<T>> {
    const givenLease = await releaseUnlessStarted(lease, () => this.#acquireGivenKey(givenKey));
    if (!givenLease) return undefined;

    // An operator can revoke either lock, but the task has only the main lease, so that one must be revoked too.
    givenLease.onRevoked = () => lease.revokeGracefully(givenLease.revocationReason as string);

    try {
      const records = this.#openRecords(givenKey);
      const start = await releaseUnlessStarted(lease, async () =>
        recordStart(records, givenLease, await this.#readUnlessDone(records)),
      );
      if (!start) return undefined;

      const startedAt = this.context.clock.mono();
      const attempt = await this.#attempt(lease, work);
      if (!attempt) return undefined;

      const ended = start.since + Math.round(this.context.clock.mono() - startedAt);
      const options = { label: this.settings.label, keepMs: this.keepMs };
      const settled = toSettledRecord(start.since, ended, 'done');
      const isRecorded =
        (await records.replaceWithRetry(start.text, settled, options)) ||
        (await recordEndWithoutStart(records, givenLease, settled, options));
      if (!isRecorded) throw createLostError(givenLease, { completed: true, result: attempt.value });
      return attempt;
    } finally {
      await givenLease[Symbol.asyncDispose]();
    }
  }

  /** Returns `undefined` if the call must release the main lock and start again. */
  async #acquireGivenKey(key: string): Promise<HeldLease | undefined> {
    try {
      return await this.#acquire(key, { ...this.settings, waitMs: GIVEN_KEY_WAIT_MS, warnAfterMs: Infinity });
    } catch (error) {
      const isShuttingDown = this.context.maxWaitMs < Infinity;
      if (error instanceof LockTimeoutError && !isShuttingDown) return undefined;
      throw error;
    }
  }

  #acquire(key: string, settings: Settings): Promise<HeldLease> {
    return this.calls.acquireExclusive(key, toStoreKey(settings.namespace, key), settings);
  }

  #openRecords(key: string): JobRecordRepository {
    return new JobRecordRepository(this.context, toStoreKey(this.settings.namespace, key));
  }

  /**
   * Returns the record in `records`, or `undefined` if the task is done under any spelling.
   *
   * @throws LockUsageError if the record belongs to a scheduled job, whose settled ticks would be mistaken for a
   * completed run
   */
  async #readUnlessDone(records = this.#records): Promise<JobRecordSnapshot | undefined> {
    const others = [this.#records, ...this.#otherRecords].filter(({ key }) => key !== records.key);
    const snapshots = await Promise.all([records.read(), ...others.map((other) => other.read())]);
    const [snapshot] = snapshots;

    if (isScheduled(snapshot.record)) {
      const message =
        "This key belongs to a scheduled job with `once: 'tick'`. Use a different key for `locks.once()`.";
      throw new LockUsageError(message, { key: records.key, backend: this.context.backend.name });
    }

    return snapshots.some(({ record }) => isDone(record)) ? undefined : snapshot;
  }
}

/** Returns `undefined` if the run is already done, the lease is lost, or the record has changed. */
async function recordStart(
  records: JobRecordRepository,
  lease: HeldLease,
  snapshot: JobRecordSnapshot | undefined,
): Promise<RecordedStart | undefined> {
  // After a loss, the record may show the run of the next holder.
  if (!snapshot || !lease.isSafe) return undefined;

  const { record, now: since } = snapshot;
  const run = { id: randomUUID(), since, attempt: (record.run?.attempt ?? 0) + 1 };
  const text = await records.replace(snapshot.text, { ...record, run }, UNFINISHED_RECORD_TTL_MS);
  return text === undefined ? undefined : { since, text };
}

function toSettledRecord(since: number, ended: number, outcome: 'done' | 'failed'): SettledRecord {
  return { settled: ended, last: { since, ended, outcome } };
}

function isScheduled({ next, run, last }: JobRecord): boolean {
  return (next ?? run?.tick ?? last?.tick) !== undefined;
}

function isDone(record: JobRecord): boolean {
  return record.settled !== undefined && !isScheduled(record);
}
