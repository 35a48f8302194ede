/*
 * `once()` runs a callback to completion once per key, across all processes. It reads the job record, and returns
 * without locking if the run is recorded as done. Otherwise it acquires the lock, reads the record again, records the
 * start, runs the callback, and records the completion before it releases the lock.
 *
 * - Only a callback that returns counts as done. If it throws or its process dies, the next caller runs it, with no
 *   limit on attempts. So it does if a shutdown has aborted a signal that the callback has read.
 * - Both writes are compare-and-set. If the lease was lost and another attempt has started, the completion is not
 *   recorded, and the caller gets a LockLostError.
 */

import { randomUUID } from 'node:crypto';
import type { LockerContext } from '../../lease/context.js';
import { LockUsageError } from '../../contract/errors.js';
import type { HeldLease } from '../../lease/held-lease.js';
import type { Lease } from '../../lease/lease.js';
import { runCallback } from './job-callback.js';
import { type JobRecordSnapshot, JobRecordRepository } from './job-record.repository.js';
import type { JobWork } from './pending-ticks.js';
import { createLostError, executeRun, type RecordedRun, releaseUnlessStarted } from './recorded-run.js';

/** The time to live of the record of an unfinished run, so that abandoned keys do not accumulate. */
const UNFINISHED_RECORD_TTL_MS = 30 * 24 * 60 * 60 * 1000;

/** One call of `once()`. */
export class Once {
  readonly #records: JobRecordRepository;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    key: string,
    private readonly label: string,
    /** How long the completed run is remembered. `undefined` means forever. */
    private readonly keepMs: number | undefined,
    private readonly acquire: () => Promise<HeldLease>,
  ) {
    this.#records = new JobRecordRepository(context, key);
  }

  /** @returns the result of `work`, or `undefined` if it had already been done */
  async run<T>(work: (lease: Lease) => T | Promise<T>): Promise<T | undefined> {
    while (!isDone(await this.#readRecord())) {
      const lease = await this.acquire();
      const run = await releaseUnlessStarted(lease, () => this.#recordStart(lease, work));
      if (!run) continue;
      const { end, failure, value } = await executeRun({ records: this.#records, label: this.label }, lease, run);
      // The lease expired before the callback could start.
      if (end === 'interrupted') continue;
      if (failure) throw failure.error;
      if (end === 'unfinished') throw createLostError(lease);
      return value as T;
    }

    return undefined;
  }

  /**
   * @throws LockUsageError if the record belongs to a scheduled job, whose settled ticks would be mistaken for a
   * completed run
   */
  async #readRecord(): Promise<JobRecordSnapshot> {
    const snapshot = await this.#records.read();
    const { next, run, last } = snapshot.record;
    if ((next ?? run?.tick ?? last?.tick) === undefined) return snapshot;
    const message = "This key belongs to a scheduled job with `once: 'tick'`. Use a different key for `locks.once()`.";
    throw new LockUsageError(message, { key: this.#records.key, backend: this.context.backend.name });
  }

  /** Returns `undefined` if the run is already done, the lease is lost, or the record has changed. */
  async #recordStart(lease: HeldLease, work: JobWork): Promise<RecordedRun | undefined> {
    const snapshot = await this.#readRecord();
    // After a loss, the record may show the run of the next holder.
    if (isDone(snapshot) || !lease.isSafe) return undefined;

    const { record, now: since } = snapshot;
    const run = { id: randomUUID(), since, attempt: (record.run?.attempt ?? 0) + 1 };
    const text = await this.#records.replace(snapshot.text, { ...record, run }, UNFINISHED_RECORD_TTL_MS);
    if (text === undefined) return undefined;
    return {
      kind: 'once',
      since,
      text,
      getSettledRecord: (ended, outcome) => ({ settled: ended, last: { since, ended, outcome } }),
      keepMs: this.keepMs,
      callback: () => runCallback(this.locker, lease, work),
    };
  }
}

function isDone({ record }: JobRecordSnapshot): boolean {
  return record.settled !== undefined;
}
